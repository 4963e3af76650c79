/**
 * A node does not decode a request beyond these limits, and ends the `Attach` stream that carries it. No valid request
 * comes near them.
 */
export const REQUEST_LIMITS = {
  /** Encoded: room for the names and the data of the largest claim. */
  bytesMax: 64 * 1024,
  /** Each element of a list counts. A field takes two bytes to send, and an object to decode. */
  fieldsMax: 512,
} as const

/** The size of one encoded request. */
export const MESSAGE_BYTES_MAX = {
  /** A frame of an `Attach` stream. */
  attach: 4 * 1024 * 1024,
  /** Twice as much as the machine accepts. */
  setAccessPolicy: 384 * 1024,
  /** More than any request that makes sense, so that a refusal can say what does not. */
  other: 96 * 1024,
} as const

/** The value of `authorization`. */
export const AUTHORIZATION_LENGTH_MAX = 8 * 1024 + 'Bearer '.length

/** A refusal that names this setting concerns the whole cluster, so a client gains nothing by a new connection. */
export const SESSION_BUDGET_SETTING = 'clients.renewalsPerSecondMax'
