/**
 * Finds out when the handler of an HTTP request has ended. That is neither its reply nor the closing of its socket: a timeout may reply
 * for it, its client may leave, and it may go on after its own reply.
 *
 * The end is known if the handler's promise is: Fastify publishes it, `next` may return it, and `trackHandler()` reports it. Otherwise a
 * reply counts as the end, unless it may have come from a timeout.
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import type { ServerResponse } from 'node:http'
import { shareValue } from '../../copies.js'
import { assertFunction } from '../../options.js'
import { HandlerRun } from './handler-run.js'

const TIMEOUT_STATUSES = [408, 503, 504]

/** The response whose handler has started the code that is running. */
const handling = new AsyncLocalStorage<ServerResponse>()
const handlers = shareValue('httpHandlers', new WeakMap<object, HttpHandler>())

/** All middlewares of a request share one. */
export class HttpHandler {
  readonly #response: ServerResponse
  readonly #runs: HandlerRun[] = []
  /** `doubtful`: a timeout may have sent it. */
  #reply: 'none' | 'doubtful' | 'final' = 'none'
  /** `end` itself calls the methods that show a late attempt. */
  #isReplying = false
  #calls = 0
  /** Nothing is left of the handler once `#calls` is 0, whoever has replied. */
  #isEndKnown = false

  static of(response: ServerResponse): HttpHandler {
    const handler = handlers.get(response) ?? new HttpHandler(response)
    handlers.set(response, handler)
    return handler
  }

  /** Undefined if no middleware of ours has seen the response. */
  static find(response: object): HttpHandler | undefined {
    return handlers.get(response)
  }

  private constructor(response: ServerResponse) {
    this.#response = response
    // A handler that comes too late still tries to reply. Each way of replying begins with one of these.
    for (const method of ['setHeader', 'writeHead'] as const)
      beforeCall(response, method, () => this.#onAttempt())
    beforeCall(response, 'end', () => (this.#reply === 'none' ? this.#onReply() : this.#onAttempt()))
  }

  /** Lasts until the handler has ended. If that cannot be seen, until `abandonMs` after the response is closed. */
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

  /** The handler has not ended before `call` has returned, and the promise that it returns has settled. */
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

  /** A middleware replies in its place. */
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
 * Wraps an async handler of Express, so that the middlewares before it know when it has ended. Fastify needs no such wrapper, nor does
 * node:http if the function that you give as `next` returns the promise of the handler.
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

/** The response of node:http, or the one in a reply of Fastify. */
export function rawOf(response: object): object {
  return (response as { readonly raw?: object }).raw ?? response
}

/** Calls `listener` before each call of the method. A response has no events for these, and none at all once its client is gone. */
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
