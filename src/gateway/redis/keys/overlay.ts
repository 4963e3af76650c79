import { randomUUID } from 'node:crypto'
import { ABSENT, KEY_LIMITS, type KeyLifetime, type KeyWrite, TAKEN } from '../../../protocol/key-calls.js'
import { overLimit, unconditionalSet } from '../errors.js'
import { REDIS_LIMITS } from '../limits.js'
import { PendingToken, UnsupportedError } from '../resp/reply.js'

/**
 * The value shown for a name that the user may not read, or that is in use but not as a Redis key. It matches
 * no client's value.
 */
const HIDDEN_VALUE = `lockkeeper:taken:${randomUUID()}`
/**
 * The TTL reported for a name that is in use but not as a Redis key. It is short, because some clients sleep
 * for as long as PTTL says.
 */
const TAKEN_TTL_MS = 100
/** A client that waits on a channel gets a longer TTL, because it polls only in case a message is lost. */
const TAKEN_TTL_MS_IF_WOKEN = 10_000

export interface KnownKey {
  readonly modRevision: number
  readonly value: string | undefined
  readonly token: number
  readonly ttlLeftMs: number | undefined
  readonly isOwn: boolean
}

/** A pending put. `holder` is set if the key gets a new holder. */
export interface PutKey {
  readonly value: string | undefined
  readonly lifetime: KeyLifetime
  readonly holder: PendingToken | undefined
}

/**
 * One evaluation of a command, script or transaction. It sees its own writes on top of the keys that it has
 * read, and records both, for one swap.
 */
export class Overlay {
  readonly reads = new Map<string, KnownKey>()
  /** True if a remaining TTL was read. A swap can't check that, because it compares only revisions. */
  usesTime = false
  /**
   * True if the client has used HEXISTS, as Redisson does. Such a client waits on a channel instead of
   * polling.
   */
  isWokenByRelease = false
  /**
   * PUBLISH is allowed only along with an attempted release. Its message is dropped: subscribers are notified
   * of the release instead.
   */
  publishes = false
  releases = false
  /** All scripts of a transaction share this budget. */
  stepsLeft: number = REDIS_LIMITS.scriptStepsMax
  /** A null value means that the key is removed. */
  #writes = new Map<string, PutKey | null>()
  readonly #examined = new Set<string>()
  readonly #lookUp: (name: string) => KnownKey

  constructor(lookUp: (name: string) => KnownKey) {
    this.#lookUp = lookUp
  }

  get writes(): ReadonlyMap<string, PutKey | null> {
    return this.#writes
  }

  atomically<T>(action: () => T): T {
    const before = this.#writes.size === 0 ? undefined : new Map(this.#writes)
    try {
      return action()
    } catch (error) {
      this.#writes = before ?? new Map()
      throw error
    }
  }

  /** Returns the value, or null. `put` refuses a key that has not been examined. */
  examine(name: string): string | null {
    this.#examined.add(name)
    return this.#exists(name)
      ? (this.#writes.get(name)?.value ?? this.#read(name).value ?? HIDDEN_VALUE)
      : null
  }

  revisionOf(name: string): number {
    return this.#read(name).modRevision
  }

  /** The key must exist. Returns undefined if it never expires. */
  ttlLeftMs(name: string): number | undefined {
    const lifetime = this.#writes.get(name)?.lifetime
    if (lifetime?.kind === 'ttl') return lifetime.ttlMs
    if (lifetime?.kind === 'forever') return undefined
    this.usesTime = true
    if (this.revisionOf(name) !== TAKEN) return this.#read(name).ttlLeftMs
    return this.isWokenByRelease ? TAKEN_TTL_MS_IF_WOKEN : TAKEN_TTL_MS
  }

  tokenOf(name: string, value: string): number | PendingToken | null {
    if (this.examine(name) !== value || value === HIDDEN_VALUE) return null
    return this.#writes.get(name)?.holder ?? this.#read(name).token
  }

  checkExamined(name: string): void {
    if (!this.#examined.has(name)) throw unconditionalSet()
  }

  /**
   * Putting the same value keeps the claim and its token. A different value means a new holder, unless
   * `keepsHolder` is set.
   */
  put(name: string, value: string, lifetime: KeyLifetime, { keepsHolder = false } = {}): void {
    this.checkExamined(name)
    if (this.revisionOf(name) === TAKEN)
      throw new UnsupportedError(
        'REFUSED the name is in use by a client of another protocol, in cooldown or suspended',
      )
    const present = this.examine(name)
    const earlier = this.#writes.get(name)
    const kept = present === null ? ({ kind: 'forever' } as const) : (earlier?.lifetime ?? lifetime)
    this.#writes.set(name, {
      value,
      lifetime: lifetime.kind === 'unchanged' ? kept : lifetime,
      holder:
        present === value || (keepsHolder && present !== null) ? this.#keptHolder(name) : new PendingToken(),
    })
  }

  expire(name: string, ttlMs: number): boolean {
    if (!this.#isKey(name)) return false
    const value = this.#writes.get(name)?.value
    this.#writes.set(name, { value, holder: this.#keptHolder(name), lifetime: { kind: 'ttl', ttlMs } })
    return true
  }

  remove(name: string): boolean {
    this.releases = true
    if (!this.#isKey(name)) return false
    if (this.revisionOf(name) === ABSENT) this.#writes.delete(name)
    else this.#writes.set(name, null)
    return true
  }

  writeOf(name: string): KeyWrite | undefined {
    const put = this.#writes.get(name)
    if (put === undefined) return undefined
    if (put === null) return { kind: 'remove' }
    const value = put.value === undefined ? undefined : Buffer.from(put.value, 'latin1')
    const isNewHolder = put.holder !== undefined && this.revisionOf(name) !== ABSENT
    return { kind: 'put', value, lifetime: put.lifetime, isNewHolder }
  }

  /**
   * Returns undefined if the key keeps its holder. A user who changes another user's key becomes its new
   * holder.
   */
  #keptHolder(name: string): PendingToken | undefined {
    return this.#writes.get(name)?.holder ?? (this.#read(name).isOwn ? undefined : new PendingToken())
  }

  #exists(name: string): boolean {
    const written = this.#writes.get(name)
    return written === undefined ? this.revisionOf(name) !== ABSENT : written !== null
  }

  #isKey(name: string): boolean {
    return this.#exists(name) && this.revisionOf(name) !== TAKEN
  }

  #read(name: string): KnownKey {
    let known = this.reads.get(name)
    if (known !== undefined) return known
    if (this.reads.size >= KEY_LIMITS.keysMax)
      throw overLimit(`a command uses more than ${KEY_LIMITS.keysMax} keys`)
    known = this.#lookUp(name)
    this.reads.set(name, known)
    return known
  }
}
