import type { ServerResponse } from 'node:http'
import { shareValue } from '../../copies.js'
import type { HandlerRun } from './handler-run.js'
import { beforeCall } from './http-handler.js'

/** Every reply begins with one of these methods. The last two belong to Express. */
const FIRST_CALLS = ['setHeader', 'writeHead', 'status', 'sendFile']
const END_EVENTS = ['finish', 'close']

const lateReplies = shareValue('lateReplies', new WeakMap<object, LateReply>())

/**
 * Lets a handler complete its reply after the client has left, so that the reply can be recorded. Node.js and
 * the frameworks send no file or stream to a closed response. So this makes the response look open, and
 * discards what is written.
 */
export class LateReply {
  readonly #response: ServerResponse
  readonly #hidden = new Map<string, PropertyDescriptor | undefined>()
  #isActive = false
  /** The listeners that have already seen the response close. */
  #earlierListeners: readonly unknown[] = []
  #timer: NodeJS.Timeout | undefined

  /**
   * Allows a late reply for up to `abandonMs` after the client has left. Call this before recording the
   * response.
   */
  static allow(response: ServerResponse, run: HandlerRun, abandonMs: number): void {
    const reply = new LateReply(response)
    lateReplies.set(response, reply)
    if (run.isDisconnected) reply.#activate(abandonMs)
    else response.once('close', () => reply.#activate(abandonMs))
  }

  static find(response: object): LateReply | undefined {
    return lateReplies.get(response)
  }

  private constructor(response: ServerResponse) {
    this.#response = response
    const methods = response as unknown as Record<string, (...args: unknown[]) => unknown>
    for (const name of FIRST_CALLS) if (name in response) beforeCall(methods, name, () => this.begin())
    response.on('pipe', () => this.begin())
    beforeCall(response, 'end', () => this.#end(END_EVENTS))
    beforeCall(response, 'destroy', () => this.#end(['close']))
    const write = methods.write!
    methods.write = (...args) => (this.#isActive ? this.#discard(args.at(-1)) : write.apply(response, args))
  }

  /**
   * Makes the response look open once the handler begins to reply. Until then, the handler can see from
   * `destroyed` that its client has left.
   */
  begin(): void {
    if (this.#isActive) this.#show({ destroyed: false, socket: null, stream: undefined })
  }

  #activate(abandonMs: number): void {
    if (this.#response.writableEnded) return
    this.#isActive = true
    this.#earlierListeners = END_EVENTS.flatMap((event) => this.#response.rawListeners(event))
    this.#timer = setTimeout(() => this.#end(['close']), abandonMs).unref()
    // Reset `closed` at once, because `pipeline()` reads it before it calls any method.
    this.#show({ closed: false })
  }

  /** Discards a write. It signals backpressure, so that a long stream does not block the event loop. */
  #discard(callback: unknown): boolean {
    this.#show({ headersSent: true })
    setImmediate(() => {
      if (typeof callback === 'function') callback()
      this.#response.emit('drain')
    })
    return false
  }

  #show(properties: object): void {
    for (const [name, value] of Object.entries(properties)) {
      if (!this.#hidden.has(name))
        this.#hidden.set(name, Object.getOwnPropertyDescriptor(this.#response, name))
      Object.defineProperty(this.#response, name, { value, writable: true, configurable: true })
    }
  }

  #end(events: readonly string[]): void {
    if (!this.#isActive) return
    const response = this.#response
    this.#isActive = false
    clearTimeout(this.#timer)
    for (const [name, descriptor] of this.#hidden)
      if (descriptor === undefined) Reflect.deleteProperty(response, name)
      else Object.defineProperty(response, name, descriptor)
    setImmediate(() => {
      // With HTTP/2, `end` has no effect on a closed response, so Fastify would wait for `writableEnded`
      // forever.
      if (events.includes('finish')) this.#show({ writableEnded: true })
      for (const event of events)
        for (const listener of response.rawListeners(event))
          if (!this.#earlierListeners.includes(listener)) listener.call(response)
    })
  }
}
