import { createConnector } from '../client/connection/connector.js'
import { Route } from '../client/connection/route.js'
import { callAnyNode } from '../client/reading/any-node.js'
import { systemClock } from '../platform/clock.js'
import { random } from '../platform/random.js'
import type { LockkeeperService } from '../protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, ResponseOf, UnaryMethod } from '../protocol/methods.js'

const TIMEOUT_MS = 5_000

/** Makes idempotent calls to any node that replies. The calls reject with the client library's errors. */
export class ClusterCalls implements Disposable {
  readonly #connector = createConnector()
  readonly #route: Route
  #address: string | undefined

  constructor(addresses: readonly string[]) {
    this.#route = new Route(addresses)
  }

  call<M extends UnaryMethod & keyof LockkeeperService>(
    method: M,
    request: RequestTo<M>,
    timeoutMs = TIMEOUT_MS,
  ): Promise<ResponseOf<M>> {
    const search = { clock: systemClock, random, route: this.#route, first: this.#address, timeoutMs }
    return callAnyNode(search, (address, withinMs) => {
      this.#address = address
      return this.#connector.call(address, method, request, withinMs)
    })
  }

  [Symbol.dispose](): void {
    this.#connector.close()
  }
}
