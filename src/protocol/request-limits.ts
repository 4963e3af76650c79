/**
 * A node does not decode a request beyond these limits, and ends the `Attach` stream that carries it. No
 * valid request comes near them.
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

/** The maximum size of one encoded message. */
export const MESSAGE_BYTES_MAX = {
  /** The limit for one frame of an `Attach` stream. */
  attach: 4 * 1024 * 1024,
  /** This is twice what the state machine accepts. */
  setAccessPolicy: 384 * 1024,
  /** This exceeds any valid request, so that a slightly oversized one gets a specific refusal. */
  other: 96 * 1024,
} as const

export const AUTHORIZATION_LENGTH_MAX = 8 * 1024 + 'Bearer '.length

/** Clients look for this text in a refusal. It marks a cluster-wide limit, so reconnecting would not help. */
export const SESSION_BUDGET_SETTING = 'clients.renewalsPerSecondMax'
