import { LockkeeperError } from '../../../src/client/errors.js'
import type { KeyCore, KeyMethod } from '../../../src/gateway/etcd/key-core.js'
import type { KeysQuery, KeysSnapshot } from '../../../src/protocol/key-calls.js'
import { RefusalCode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, ResponseOf } from '../../../src/protocol/methods.js'
import { CALLER_LEFT, type CodeName, RefusalError } from '../../../src/protocol/refusal.js'
import type { CallerParts } from './caller.js'
import { PausingGateway } from './pausing-gateway.js'

const CALL_MS_MAX = 2_000
const RETRY_MS = 200
const UNEXPECTED: ReadonlySet<string> = new Set(['INVALID', 'INTERNAL', 'STALE_REQUEST', 'SESSION_FOREIGN'])

/** What an adapter reaches in place of its own node: any node, for each call. That is harder than in a gateway. */
export class SimulatedKeyCore implements KeyCore {
  readonly #parts: CallerParts
  readonly #gateway: PausingGateway
  readonly #tamper: (snapshot: KeysSnapshot) => KeysSnapshot
  #labels = 0
  /** This is the node of the last watch, unless that watch has asked for a leader. */
  #plainWatchAt: string | undefined

  constructor(parts: CallerParts, tamper: (snapshot: KeysSnapshot) => KeysSnapshot) {
    this.#parts = parts
    this.#gateway = new PausingGateway(parts)
    this.#tamper = tamper
  }

  /** The model of the log tells swaps apart by their labels. */
  get label(): string {
    return `${this.#parts.process.name}-${++this.#labels}`
  }

  async call<M extends KeyMethod | 'listNames'>(method: M, request: RequestTo<M>): Promise<ResponseOf<M>> {
    const { random, addresses } = this.#parts
    try {
      const response = await this.#gateway.call(random.pick(addresses()), method, request, CALL_MS_MAX)
      return (method === 'readKeys' ? this.#tamper(response as KeysSnapshot) : response) as ResponseOf<M>
    } catch (error) {
      throw this.#refusalOf(error, request)
    }
  }

  async keepTrying(attempt: () => Promise<boolean>, attemptsLeft = 3): Promise<void> {
    if ((await attempt()) || attemptsLeft === 1) return
    this.#parts.process.clock.after(RETRY_MS, () => void this.keepTrying(attempt, attemptsLeft - 1))
  }

  async *watch(query: KeysQuery, signal: AbortSignal): AsyncGenerator<KeysSnapshot, void> {
    const { network, process, random, addresses } = this.#parts
    if (signal.aborted) throw CALLER_LEFT
    const address = random.pick(addresses())
    this.#plainWatchAt = query.needsLeader ? undefined : address
    try {
      for await (const snapshot of network.stream(process, address, 'watchKeys', query, signal))
        yield this.#tamper(snapshot as KeysSnapshot)
    } catch (error) {
      throw this.#refusalOf(error, query)
    }
  }

  /** As in etcd, a watch that asks for no leader stays silent on a node without one, such as a node that has missed its own removal. */
  async isWatchStranded(): Promise<boolean> {
    if (this.#plainWatchAt === undefined) return false
    const { network, process } = this.#parts
    const asked = network.connector(process).call(this.#plainWatchAt, 'getStatus', {}, CALL_MS_MAX)
    return await asked.then(
      ({ topology }) => topology?.leaderId === 0,
      () => false,
    )
  }

  #refusalOf(error: unknown, request: unknown): RefusalError {
    if (!(error instanceof LockkeeperError) || UNEXPECTED.has(error.code))
      this.#parts.history.broken('adapter: unexpected error', { request, error })
    const { code, message } = error as LockkeeperError
    return new RefusalError(code in RefusalCode ? (code as CodeName) : 'NO_LEADER', message)
  }
}
