/**
 * A description tells an operator which work is behind a key. Nothing but a cooldown outlasts a lost session, and a cooldown has only a
 * name. So the description is a second name of the running mark.
 */
import { KEY_SUFFIXES } from '../../../protocol/once-keys.js'

/** An option of `once()` that only the idempotency middleware gives. It is registered, because the keeper may be of another copy of the client. */
export const DESCRIPTION: unique symbol = Symbol.for('lockkeeper.description')

export interface Described {
  readonly [DESCRIPTION]?: string
}

const NAME_BYTES_MAX = 512
const ELLIPSIS = '…'
/** A name cannot have some of these, and the others would look like the structure of a name. */
const ENCODED = /[\p{Cc}\ufffd%#/]/u

/**
 * Cuts the text to fit. Returns undefined if nothing is left of it.
 *
 * @param token of the claim on the key. With it, the cooldown of an earlier attempt is never in the way.
 */
export function descriptionName(key: string, token: number, text: string): string | undefined {
  const start = `${key}${KEY_SUFFIXES.about}${token}-`
  let room = NAME_BYTES_MAX - Buffer.byteLength(start + ELLIPSIS)
  let encoded = ''
  for (const char of text.replace(/\p{Cs}/gu, '\ufffd')) {
    const next = ENCODED.test(char) ? encodeURIComponent(char) : char
    room -= Buffer.byteLength(next)
    if (room < 0) break
    encoded += next
  }
  return encoded === '' ? undefined : start + encoded + (room < 0 ? ELLIPSIS : '')
}
