import { createHash } from 'node:crypto'

const BITS = 53n

/**
 * Returns the session key as the cluster stores it, hashed with the name of its `owner`. So another user
 * can't use the session even after learning the key. An empty `owner` leaves the key unchanged.
 */
export function boundKey(key: number, owner: string): number {
  if (owner === '' || key === 0) return key
  const digest = createHash('sha256').update(`${key} ${owner}`).digest()
  return Number(digest.readBigUInt64BE() >> (64n - BITS)) || 1
}
