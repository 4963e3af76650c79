import { UnreachableError } from '../../client/errors.js'
import type { Problem } from '../../client/ports.js'
import { WatchRequest, WatchResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RefusalError } from '../../protocol/refusal.js'
import type { ConnectedClient } from '../../service/caller.js'
import type { ClientIdentity } from '../../service/client-identity.js'
import type { Service } from '../../service/service.js'
import type { Channel } from './paths.js'
import type { Process } from './process.js'
import type { CallObserver } from './serving.js'

export interface WatchConnectionParts {
  readonly client: Process
  readonly principal: ClientIdentity
  readonly access: CallObserver
  /** The host that is called. */
  readonly node: string
  /** Undefined while no node runs there. */
  readonly serving: () => { readonly process: Process; readonly service: Service } | undefined
  readonly channel: (from: string, to: string) => Channel
  readonly toProblem: (refusal: RefusalError | undefined) => Problem
  readonly onOver: () => void
}

/** Both ends of one Watch stream. The node sends a response when the client has taken the one before. */
export class WatchConnection {
  /** It is not one of those that the node counts as attached. */
  readonly attached = false
  readonly #parts: WatchConnectionParts
  readonly #up: Channel
  readonly #down: Channel
  readonly #arrived: WatchResponse[] = []
  #problem: Problem | undefined
  #wake: () => void = () => undefined
  #gone: () => void = () => undefined
  #onAnswer: (answer: unknown) => void = () => undefined

  constructor(parts: WatchConnectionParts) {
    this.#parts = parts
    this.#up = parts.channel(parts.client.name, parts.node)
    this.#down = parts.channel(parts.node, parts.client.name)
  }

  get client(): Process {
    return this.#parts.client
  }

  get node(): string {
    return this.#parts.node
  }

  async *watch(request: WatchRequest, signal: AbortSignal): AsyncGenerator<WatchResponse, void, undefined> {
    const stop = (): void => this.close()
    signal.addEventListener('abort', stop)
    this.#onAnswer = this.#parts.access.called(this.#parts.principal, 'watch', request)
    this.#ask(WatchRequest.encode(request).finish())
    try {
      for (;;) {
        const part = this.#arrived.shift()
        if (part !== undefined) yield part
        else if (this.#problem !== undefined) throw this.#problem
        else
          await new Promise<void>((resolve) => {
            this.#wake = resolve
          })
      }
    } finally {
      signal.removeEventListener('abort', stop)
      this.close()
    }
  }

  /** Called by the client. The node learns of it when the packet arrives. */
  close(): void {
    if (this.#problem !== undefined) return
    this.#fail(new UnreachableError('the watch was ended'))
    this.#down.close()
    this.#up.send(() => this.#gone())
  }

  /** Responses in flight are lost. Both ends learn of it when a packet can pass. */
  reset(): void {
    const { client, node, channel, onOver } = this.#parts
    this.#up.close()
    this.#down.close()
    onOver()
    channel(client.name, node).send(() => this.#gone())
    channel(node, client.name).send(() =>
      client.take(() => this.#fail(new UnreachableError('connection reset'))),
    )
  }

  #ask(bytes: Uint8Array): void {
    const { serving, toProblem } = this.#parts
    this.#up.send(() => {
      const server = serving()
      if (server === undefined) return this.#end(new UnreachableError('connection refused'))
      const { process, service } = server
      process.take(() => {
        const caller: ConnectedClient = {
          connection: this,
          principal: this.#parts.principal,
          remainingMs: Number.POSITIVE_INFINITY,
          onGone: (action) => {
            this.#gone = () => process.take(action)
          },
        }
        service
          .stream('watch', WatchRequest.decode(bytes), caller, (part) => this.#put(part as Buffer, process))
          .catch((refusal: RefusalError) => this.#end(toProblem(refusal)))
      })
    })
  }

  /** Resolves when the client has received it. */
  #put(bytes: Buffer, process: Process): Promise<void> {
    return new Promise((resolve) =>
      this.#down.send(() =>
        this.client.take(() => {
          const response = WatchResponse.decode(bytes)
          this.#onAnswer(response)
          this.#arrived.push(response)
          this.#wake()
          this.#up.send(() => process.take(resolve))
        }),
      ),
    )
  }

  #end(problem: Problem): void {
    this.#down.send(() => this.client.take(() => this.#fail(problem)))
  }

  #fail(problem: Problem): void {
    if (this.#problem !== undefined) return
    this.#problem = problem
    this.#onAnswer(problem)
    this.#parts.onOver()
    this.#wake()
  }
}
