import { lacksId } from '../../../protocol/schema/work-keys.js'
import type { MiddlewareRequest } from './middleware.js'

const HEADER = 'idempotency-key'
const KEY = /^[ -~]{1,255}$/
/** A quoted string of RFC 8941, as the IETF draft requires. Stripe clients send the key unquoted. */
const QUOTED = /^"((?:[^"\\]|\\["\\])*)"$/

export type KeyHeader =
  | { readonly kind: 'missing' }
  | { readonly kind: 'invalid'; readonly problem: string }
  | { readonly kind: 'valid'; readonly key: string; readonly spelling: string }

export function keyOf(request: MiddlewareRequest): KeyHeader {
  const spelling = request.headers[HEADER]
  if (spelling === undefined) return { kind: 'missing' }
  if (typeof spelling !== 'string' || isRepeated(request, spelling))
    return { kind: 'invalid', problem: 'the Idempotency-Key header is repeated; send it once' }
  const key = spelling.startsWith('"') ? QUOTED.exec(spelling)?.[1]?.replace(/\\(.)/g, '$1') : spelling
  if (key !== undefined && lacksId(key))
    return {
      kind: 'invalid',
      problem:
        'the Idempotency-Key header looks as if its id were missing; send a key of this request, such as a UUID',
    }
  if (key !== undefined && KEY.test(key)) return { kind: 'valid', key, spelling }
  return {
    kind: 'invalid',
    problem: 'the Idempotency-Key header is malformed; send 1 to 255 ASCII characters, such as a UUID',
  }
}

/** Detects a repeated header, even if a proxy has already joined its values with commas. */
function isRepeated(request: MiddlewareRequest, value: string): boolean {
  const { rawHeaders = [] } = request.raw ?? request
  if (rawHeaders.filter((name, k) => k % 2 === 0 && name.toLowerCase() === HEADER).length > 1) return true
  const [first, ...others] = value.split(/, */)
  return others.length > 0 && others.every((other) => other === first)
}
