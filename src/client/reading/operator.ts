import { setTimeout as sleep } from 'node:timers/promises'
import type { LeaderMethod, RequestTo, ResponseOf } from '../../protocol/methods.js'
import { createConnector } from '../connection/connector.js'
import type { NodeConnector } from '../connection/node-connector.js'
import { Route } from '../connection/route.js'
import { ConnectError, RefusedError, UnreachableError } from '../errors.js'

/** To find the leader, elections included. */
const FIND_LEADER_MS = 5_000
const READ_MS_MAX = 2_000
/** A change of members waits until a majority of them has written it. */
const CHANGE_MS_MAX = 60_000
const PAUSE_MS = 200

/** The members as the leader knows them. */
export type LeaderView = ResponseOf<'listMembers'>

/** Lists and changes the members of the cluster, through any node that reaches the leader. */
export class Operator implements Disposable {
  readonly #connector: NodeConnector
  readonly #route: Route
  /** In use until it fails. */
  #address: string

  /** `tls`: as for `connect()`. */
  constructor(addresses: readonly string[], tls?: string) {
    this.#connector = createConnector(tls)
    this.#route = new Route(addresses)
    this.#address = this.#route.next()
  }

  /** Rejects with a `ConnectError` if no leader is found in that time. */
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
   * Repeats a request for a change until it has taken effect: `isDone` shows that when a reply was lost. Rejects with a refusal that is
   * final.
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
    // Also a node that can't serve knows others.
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

  /** Undefined if another attempt, perhaps elsewhere, may do better. */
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

/** Another attempt, perhaps elsewhere, may do better. */
function isTransient(error: unknown): error is RefusedError | UnreachableError {
  if (error instanceof UnreachableError) return true
  return error instanceof RefusedError && ['NOT_LEADER', 'NO_LEADER', 'STOPPING'].includes(error.code)
}
