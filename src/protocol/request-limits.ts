/**
 * The limits on one request in an `Attach` stream. Exceeding one ends the stream. `fieldsMax` is also the
 * default for other calls.
 */
export const REQUEST_LIMITS = {
  /** The maximum encoded size. It leaves room for the names and data of the largest claim. */
  bytesMax: 64 * 1024,
  /**
   * The maximum number of fields, counting each list element. A two-byte field can cost a whole object to
   * decode.
   */
  fieldsMax: 512,
} as const

export const MESSAGE_BYTES_MAX = {
  /** The limit for one frame of an `Attach` stream. */
  attach: 4 * 1024 * 1024,
  /** The limit for an access policy is twice what the state machine accepts. */
  setAccessPolicy: 384 * 1024,
  /**
   * The limit for other requests exceeds any valid one, so that a slightly oversized request gets a specific
   * refusal.
   */
  other: 96 * 1024,
} as const

export const AUTHORIZATION_LENGTH_MAX = 8 * 1024 + 'Bearer '.length

/**
 * The name of the setting that limits sessions cluster-wide. A client that finds it in a refusal knows that
 * reconnecting would not help.
 */
export const SESSION_BUDGET_SETTING = 'clients.renewalsPerSecondMax'
