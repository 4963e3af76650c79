import { onAbort } from '../../platform/on-abort.js'

/**
 * A signal that aborts when any of its sources does. Unlike `AbortSignal.any`, it can be disposed of, and
 * then leaves no listeners on long-lived sources.
 */
export class AnySignal implements Disposable {
  readonly #controller = new AbortController()
  readonly #stops: readonly (() => void)[]

  constructor(...given: readonly (AbortSignal | null | undefined)[]) {
    const sources = given.filter((source) => source !== undefined && source !== null)
    const abort = (): void => this.#controller.abort(sources.find(({ aborted }) => aborted)?.reason)
    this.#stops = [...new Set(sources)].map((source) => onAbort(source, abort))
    if (sources.some(({ aborted }) => aborted)) abort()
  }

  get signal(): AbortSignal {
    return this.#controller.signal
  }

  [Symbol.dispose](): void {
    for (const stop of this.#stops) stop()
  }
}
