import { setTimeout as sleep } from 'node:timers/promises'
import type { LeaderMethod, RequestTo, ResponseOf } from '../../protocol/methods.js'
import { createConnector } from '../connection/connector.js'
import type { NodeConnector } from '../connection/node-connector.js'
import { Route } from '../connection/route.js'
import { ConnectError, RefusedError, UnreachableError } from '../errors.js'

/** How long to search for the leader, including any election. */
const FIND_LEADER_MS = 5_000
const READ_MS_MAX = 2_000
/** The timeout for a membership change, which waits until a majority has written it. */
const CHANGE_MS_MAX = 60_000
const PAUSE_MS = 200

export type LeaderView = ResponseOf<'listMembers'>

/** Lists and changes the members of the cluster, through any node that reaches the leader. */
export class Operator implements Disposable {
  readonly #connector: NodeConnector
  readonly #route: Route
  #address: string

  constructor(addresses: readonly string[], tls?: string) {
    this.#connector = createConnector(tls)
    this.#route = new Route(addresses)
    this.#address = this.#route.next()
  }

  /** Rejects with a `ConnectError` if no leader is found within `timeoutMs`. */
  async members(timeoutMs = FIND_LEADER_MS): Promise<LeaderView> {
    const endMs = performance.now() + timeoutMs
    while (performance.now() < endMs) {
      const view = await this.#readMembers()
      if (view !== undefined) return view
      await sleep(PAUSE_MS)
    }
    throw new ConnectError(timeoutMs, this.#route.tried())
  }

  /**
   * Repeats a change until it has taken effect. After a lost reply, `isDone` tells whether it has. Rejects
   * with a final refusal.
   */
  async change<M extends LeaderMethod>(
    method: M,
    request: RequestTo<M>,
    isDone: (view: LeaderView) => boolean,
  ): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      const view = await this.members()
      const isRepeated = attempt > 0
      if (isRepeated && !view.changing && isDone(view)) return
      if (!isRepeated || !view.changing) {
        try {
          await this.#call(this.#address, method, request, CHANGE_MS_MAX)
          return
        } catch (error) {
          if (!isTransient(error)) throw error
        }
      }
      await sleep(PAUSE_MS)
    }
  }

  [Symbol.dispose](): void {
    this.#connector.close()
  }

  async #readMembers(): Promise<LeaderView | undefined> {
    const address = this.#address
    this.#route.trying(address)
    // Read the status first, because even a node without a leader can name other nodes to try.
    const status = await this.#resultOf(address, this.#call(address, 'getStatus', {}, READ_MS_MAX))
    if (status?.topology !== undefined) this.#route.learn(status.topology, address, status.clusterId)
    const view =
      status && (await this.#resultOf(address, this.#call(address, 'listMembers', {}, READ_MS_MAX)))
    if (view === undefined) this.#address = this.#route.next(address)
    return view
  }

  #call<M extends LeaderMethod | 'getStatus'>(
    address: string,
    method: M,
    request: RequestTo<M>,
    timeoutMs: number,
  ): Promise<ResponseOf<M>> {
    return this.#connector.call(address, method, request, timeoutMs, this.#route.expectedAt(address))
  }

  /** Resolves with undefined after a transient error. */
  async #resultOf<Result>(address: string, call: Promise<Result>): Promise<Result | undefined> {
    try {
      return await call
    } catch (error) {
      if (!isTransient(error)) throw error
      this.#route.onFailed(address, error)
      return undefined
    }
  }
}

function isTransient(error: unknown): error is RefusedError | UnreachableError {
  if (error instanceof UnreachableError) return true
  return error instanceof RefusedError && ['NOT_LEADER', 'NO_LEADER', 'STOPPING'].includes(error.code)
}
