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
