/**
 * Detects when the handler of an HTTP request has ended. Neither the reply nor the closed socket proves that:
 * a timeout may reply for the handler, the client may leave, and the handler may continue after replying.
 *
 * The end is known if the handler's promise is visible: through Fastify, the result of `next`, or
 * `trackHandler()`. Otherwise a reply counts as the end, unless a timeout may have sent it.
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import type { ServerResponse } from 'node:http'
import { shareValue } from '../../copies.js'
import { assertFunction } from '../../options.js'
import { HandlerRun } from './handler-run.js'

const TIMEOUT_STATUSES = [408, 503, 504]

/** Holds the response for whose handler the current code runs. */
const handling = new AsyncLocalStorage<ServerResponse>()
const handlers = shareValue('httpHandlers', new WeakMap<object, HttpHandler>())

/** Tracks the handler of one request. All middlewares of the request share one instance. */
export class HttpHandler {
  readonly #response: ServerResponse
  readonly #runs: HandlerRun[] = []
  /** A reply is `doubtful` if a timeout middleware may have sent it instead of the handler. */
  #reply: 'none' | 'doubtful' | 'final' = 'none'
  /** True during `end`, whose own calls must not count as a late attempt to reply. */
  #isReplying = false
  #calls = 0
  /** True if the handler has certainly ended once `#calls` is 0. */
  #isEndKnown = false

  static of(response: ServerResponse): HttpHandler {
    const handler = handlers.get(response) ?? new HttpHandler(response)
    handlers.set(response, handler)
    return handler
  }

  static find(response: object): HttpHandler | undefined {
    return handlers.get(response)
  }

  private constructor(response: ServerResponse) {
    this.#response = response
    // Detect a handler that tries to reply after a timeout has replied. Every reply begins with one of these
    // methods.
    for (const method of ['setHeader', 'writeHead'] as const)
      beforeCall(response, method, () => this.#onAttempt())
    beforeCall(response, 'end', () => (this.#reply === 'none' ? this.#onReply() : this.#onAttempt()))
  }

  /**
   * Returns a run that ends with the handler or, if that cannot be observed, `abandonMs` after the response
   * closes.
   */
  run(abandonMs: number): HandlerRun {
    const run = new HandlerRun(abandonMs, () => this.#calls > 0)
    this.#runs.push(run)
    const response: ServerResponse & { readonly stream?: { readonly destroyed: boolean } } = this.#response
    if (response.destroyed || response.stream?.destroyed) run.disconnected()
    else response.once('close', () => run.disconnected())
    return run
  }

  /** Calls `next` in a microtask, so that what it throws surfaces as it would without a middleware. */
  start(next: () => unknown): void {
    queueMicrotask(() => handling.run(this.#response, () => this.track(next)))
  }

  /** Counts the handler as running until `call` has returned and its promise has settled. */
  track<T>(call: () => T): T {
    this.enter()
    let result: T | undefined
    try {
      result = call()
      return result instanceof Promise ? (result.finally(() => this.leave(true)) as T) : result
    } finally {
      if (!(result instanceof Promise)) this.leave(false)
    }
  }

  enter(): void {
    this.#calls++
  }

  /** @param isEnd false if the handler may continue in callbacks */
  leave(isEnd: boolean): void {
    this.#calls--
    this.#isEndKnown ||= isEnd
    this.#update()
  }

  /** Call this if a middleware replies instead of the handler. */
  skip(): void {
    this.#isEndKnown = true
    this.#update()
  }

  #onReply(): void {
    const { statusCode } = this.#response
    const isDoubtful = TIMEOUT_STATUSES.includes(statusCode) || (statusCode >= 400 && !this.#isInHandler())
    this.#reply = isDoubtful ? 'doubtful' : 'final'
    this.#isReplying = true
    queueMicrotask(() => {
      this.#isReplying = false
    })
    this.#update()
  }

  #onAttempt(): void {
    if (
      this.#reply !== 'doubtful' ||
      this.#isReplying ||
      !this.#response.writableEnded ||
      !this.#isInHandler()
    )
      return
    this.#reply = 'final'
    this.#update()
  }

  #isInHandler(): boolean {
    return handling.getStore() === this.#response
  }

  #update(): void {
    if (this.#calls > 0) return
    const hasEnded = this.#reply === 'final' || (this.#reply === 'doubtful' && this.#isEndKnown)
    for (const run of this.#runs) if (hasEnded || run.isAbandoned) run.end()
  }
}

/**
 * Wraps an async Express handler, so that the middlewares before it know when it has ended. Fastify needs no
 * wrapper. Neither does node:http, if your `next` returns the handler's promise.
 */
export function trackHandler<Handler extends (request: never, response: never, ...rest: never[]) => unknown>(
  handler: Handler,
): Handler {
  assertFunction('handler', handler, 'async (request, response) => …')
  return function (this: unknown, ...args: unknown[]) {
    const call = (): unknown => Reflect.apply(handler, this, args)
    const known = HttpHandler.find(rawOf(args[1] as object))
    return known === undefined ? call() : known.track(call)
  } as unknown as Handler
}

export function rawOf(response: object): object {
  return (response as { readonly raw?: object }).raw ?? response
}

/**
 * Calls `listener` before each call of the method. This replaces events, which a response stops emitting once
 * its client has left.
 */
export function beforeCall<Method extends string>(
  target: Record<Method, (...args: never[]) => unknown>,
  method: Method,
  listener: (...args: unknown[]) => void,
): void {
  const original = target[method]
  target[method] = (...args: unknown[]) => {
    listener(...args)
    return Reflect.apply(original, target, args)
  }
}
