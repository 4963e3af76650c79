import { createHash } from 'node:crypto'

const BITS = 53n

/**
 * The key that the cluster knows for a session. It depends on the name of the principal, so another client can't use
 * the session, even if it has learned the key. `owner`: that name. If it is empty, the key stays as it is.
 */
export function boundKey(key: number, owner: string): number {
  if (owner === '' || key === 0) return key
  const digest = createHash('sha256').update(`${key} ${owner}`).digest()
  return Number(digest.readBigUInt64BE() >> (64n - BITS)) || 1
}
