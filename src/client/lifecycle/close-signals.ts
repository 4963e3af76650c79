import { setMaxListeners } from 'node:events'

/** The signals of a keeper: see `ClientContext`. Most keepers need none, and they are a fifth of the cost of a short session. */
export class CloseSignals {
  readonly #finishing = new LazyAborter()
  readonly #closed = new LazyAborter()

  get finishing(): AbortSignal {
    return this.#finishing.signal
  }

  get closed(): AbortSignal {
    return this.#closed.signal
  }

  onFinishing(reason: Error): void {
    this.#finishing.abort(reason)
  }

  onClosed(reason: Error): void {
    this.#finishing.abort(reason)
    this.#closed.abort(reason)
  }
}

/** An `AbortController` that is made when its signal is first asked for. */
class LazyAborter {
  #controller: AbortController | undefined
  #aborted: { readonly reason: unknown } | undefined

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      // Each watch, schedule, retry and handoff listens to it.
      setMaxListeners(0, this.#controller.signal)
      if (this.#aborted !== undefined) this.#controller.abort(this.#aborted.reason)
    }
    return this.#controller.signal
  }

  abort(reason: unknown): void {
    this.#aborted ??= { reason }
    this.#controller?.abort(reason)
  }
}
