import { RefusedError } from '../errors.js'

export interface ExportOptions {
  /** How long the lock waits to be adopted before it is free, in ms. 60,000 by default. */
  readonly ttlMs?: number
}

/**
 * What an adopter needs: the id and key of the session that holds the exported lock, and the lock's claim.
 */
export interface EscrowedClaim {
  readonly clusterId: string
  readonly id: number
  readonly key: number
  readonly token: number
  readonly names: readonly string[]
  readonly label: string
  readonly data: string
  readonly lockDelayMs: number
}

/** The prefix gives the version of the format, and lets secret scanners recognize a leak. */
const PREFIX = 'lockkeeper_lock1_'
const REDACTED = '[exported lock: call reveal() for its secret]'

/** A lock that waits for `keeper.adopt()`. Logging or serializing this object does not show the secret. */
export class ExportedLock {
  readonly #secret: string

  constructor(claim: EscrowedClaim) {
    this.#secret = PREFIX + Buffer.from(JSON.stringify(claim)).toString('base64url')
  }

  /** The text for `keeper.adopt()`. Send it as you would a password. */
  reveal(): string {
    return this.#secret
  }

  toString(): string {
    return REDACTED
  }

  toJSON(): string {
    return REDACTED
  }
}

/** @throws RefusedError `INVALID`, with a message that does not quote the secret */
export function parseSecret(secret: string): EscrowedClaim {
  try {
    const claim = JSON.parse(
      Buffer.from(secret.slice(PREFIX.length), 'base64url').toString(),
    ) as EscrowedClaim
    const { clusterId, id, key, token, names } = claim
    const hasNumbers = [id, key, token].every((number) => Number.isSafeInteger(number) && number > 0)
    if (secret.startsWith(PREFIX) && hasNumbers && typeof clusterId === 'string' && Array.isArray(names))
      return claim
  } catch {
    // The parser's error is dropped, because it would quote the secret.
  }
  throw new RefusedError(
    'INVALID',
    'this is not an exported lock; pass the whole text of (await lock.export()).reveal()',
  )
}
