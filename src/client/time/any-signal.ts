import { onAbort } from '../../platform/on-abort.js'

/**
 * Aborted with the first of several signals, until it is disposed of. Unlike `AbortSignal.any` it leaves no listeners on signals that
 * outlive it, such as a keeper's or a program's own.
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
