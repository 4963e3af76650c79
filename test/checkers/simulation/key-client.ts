import { LockkeeperError } from '../../../src/client/errors.js'
import {
  ABSENT,
  type KeyId,
  type KeyLifetime,
  type KeyWrite,
  type SwapResponse,
  wasNotDone,
} from '../../../src/protocol/key-calls.js'
import type { RequestTo, ResponseOf, UnaryMethod } from '../../../src/protocol/methods.js'
import { type CodeName, RefusalError } from '../../../src/protocol/refusal.js'
import { DRIFT_MAX } from '../../../src/testing/simulated/process.js'
import { Actor } from './actor.js'
import type { CallerParts } from './caller.js'
import { PausingGateway } from './pausing-gateway.js'

const CALL_MS_MAX = 2_000
const PAUSE_MS = 60
const LEASE_TTL_MS = 2_000
/** No native client uses it. Raw keys starve on names that always have waiters. */
export const QUIET_NAME = 'omega'
const POLLS_MAX = 10
const UNEXPECTED: ReadonlySet<string> = new Set(['INVALID', 'INTERNAL', 'STALE_REQUEST', 'SESSION_FOREIGN'])

/**
 * What the adapter of another protocol does for its clients: it takes raw keys and queue keys on the names of the native
 * clients, at any node. It never repeats a call, so each swap takes effect at most once, and not at all if the node says so.
 */
export class KeyClient extends Actor {
  readonly #parts: CallerParts
  readonly #gateway: PausingGateway
  #calls = 0

  constructor(parts: CallerParts) {
    super()
    this.#parts = parts
    this.#gateway = new PausingGateway(parts)
    this.begin(() => this.#live())
  }

  async #live(): Promise<void> {
    const { random, names } = this.#parts
    while (!this.isEnding) {
      const name = random.chance(0.4) ? QUIET_NAME : random.pick(names)
      await (random.chance(0.6) ? this.#useRawKey(name) : this.#useQueueKey(name))
      await this.#pause(random.exponential(PAUSE_MS))
    }
  }

  /** Sets it if it is absent, perhaps extends it, and deletes it if it still has the same value. */
  async #useRawKey(name: string): Promise<void> {
    const { random, process, log, history, holdMs } = this.#parts
    const id = { name, key: '' }
    const value = Buffer.from([0xff, ...Buffer.from(`${process.name} ${this.#calls}`)])
    const ttlMs = random.pick([1, 100, 1_000])
    const sentMs = history.nowMs
    const taken = await this.#swap(id, ABSENT, putOf(value, { kind: 'ttl', ttlMs }))
    if (taken?.outcome !== 'applied') return
    const { token, revision } = taken.keys[0]!
    const claim = log.byToken.get(token)
    if (claim?.data !== value.toString('base64'))
      return history.broken('P5 exactly once: a key that is not in the log', { taken, claim })
    if (random.chance(0.5)) await this.#swap(id, revision, putOf(undefined, { kind: 'ttl', ttlMs }))
    await this.#pause(random.exponential(holdMs))
    const heldMs = history.nowMs - sentMs
    if (claim.end === 'expired' && heldMs < ttlMs / (1 + DRIFT_MAX) - 2)
      history.broken('P7 honest TTL: a key expired early, in true time', { heldMs, ttlMs, claim })
    const guess = await this.#call('readKeys', { isConfirmed: false, keys: [id], queues: [] })
    if (!guess?.keys[0]?.value?.equals(value)) return
    const removed = await this.#swap(id, guess.keys[0]!.modRevision, { kind: 'remove' })
    if (removed?.outcome === 'applied' && claim.end !== 'released')
      history.broken('P5 exactly once: a release was acknowledged that is not in the log', { claim })
  }

  /** Waits until its key is the oldest, without a gate before it. */
  async #useQueueKey(name: string): Promise<void> {
    const { random, holdMs } = this.#parts
    const { lease } = (await this.#call('grantLease', { lease: '', ttlMs: LEASE_TTL_MS, label: '' })) ?? {}
    if (lease === undefined) return
    await this.#swap({ name, key: lease }, ABSENT, putOf(Buffer.from(lease), { kind: 'lease', lease }))
    for (let poll = 0; poll < POLLS_MAX && !(await this.#holds(name, lease)); poll++) {
      await this.#pause(random.exponential(PAUSE_MS))
      if (poll % 3 === 2) await this.#call('renewLease', { lease })
    }
    await this.#pause(random.exponential(holdMs))
    if (random.chance(0.9)) await this.#call('revokeLease', { lease })
  }

  async #holds(name: string, lease: string): Promise<boolean> {
    const { log, history } = this.#parts
    const query = { name, order: 'oldestFirst', createRevisionMax: 0, limit: 1 } as const
    const read = await this.#call('readKeys', { isConfirmed: true, keys: [], queues: [query] })
    const [oldest] = read === undefined || read.queues[0]!.hasGate ? [] : read.queues[0]!.keys
    if (oldest?.key !== lease) return false
    const grants = log
      .changesOf(name)
      .filter(({ kind, revision }) => kind === 'granted' && revision <= read!.revision)
    const newest = grants.at(-1)?.claim
    if (newest?.data !== lease || newest.token !== oldest.token)
      history.broken('P1 exclusion: the oldest key is not the newest grant of its name', { read, newest })
    log.saw('oldest key holds')
    return true
  }

  #swap(id: KeyId, seen: number, write: KeyWrite): Promise<SwapResponse | undefined> {
    const { process, log } = this.#parts
    const label = `${process.name}-${++this.#calls}`
    const swapped = this.#call('swap', { keys: [{ ...id, seen, write }], label }, () =>
      log.swapNotDone(label),
    )
    return swapped.then((response) => {
      if (response?.outcome === 'changed') log.swapNotDone(label)
      return response
    })
  }

  /** Undefined if the call has failed. */
  async #call<M extends UnaryMethod>(
    method: M,
    request: RequestTo<M>,
    onNotDone: () => void = () => undefined,
  ): Promise<ResponseOf<M> | undefined> {
    const { random, addresses, history } = this.#parts
    try {
      const timeoutMs = random.between(100, CALL_MS_MAX)
      return (await this.#gateway.call(random.pick(addresses()), method, request, timeoutMs)) as ResponseOf<M>
    } catch (error) {
      if (!(error instanceof LockkeeperError) || UNEXPECTED.has(error.code))
        history.broken('key client: unexpected error', { method, request, error })
      else if (wasNotDone(new RefusalError(error.code as CodeName, ''))) onNotDone()
      return undefined
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.process.clock.after(ms, resolve))
  }
}

function putOf(value: Buffer | undefined, lifetime: KeyLifetime): KeyWrite {
  return { kind: 'put', value, lifetime, isNewHolder: false }
}
