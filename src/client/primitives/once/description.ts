/** A description tells an operator which work is behind a key whose outcome is unknown. */

/**
 * An option of `once()` that only the idempotency middleware uses. The symbol is global, because the keeper
 * may come from another copy of this package.
 */
export const DESCRIPTION: unique symbol = Symbol.for('lockkeeper.description')

export interface Described {
  readonly [DESCRIPTION]?: string
}

const BYTES_MAX = 512
const ELLIPSIS = '…'

/** Returns the text in a form that the cluster accepts: well-formed, and cut to fit. */
export function toDescription(text: string | undefined): string | undefined {
  if (!text) return undefined
  const wellFormed = text.replace(/[\p{Cs}\ufffd]/gu, '?')
  if (Buffer.byteLength(wellFormed) <= BYTES_MAX) return wellFormed
  const room = new Uint8Array(BYTES_MAX - Buffer.byteLength(ELLIPSIS))
  return wellFormed.slice(0, new TextEncoder().encodeInto(wellFormed, room).read) + ELLIPSIS
}
