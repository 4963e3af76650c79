import { subscribe } from 'node:diagnostics_channel'
import type { ServerResponse } from 'node:http'
import type { Http2ServerResponse } from 'node:http2'
import { beforeCall, HttpHandler } from './http-handler.js'
import { LateReply } from './late-reply.js'
import { type Middleware, type ResponseHeaders, setHeaders } from './middleware.js'

interface FastifyReply {
  readonly raw: ServerResponse | Http2ServerResponse
  getHeaders(): ResponseHeaders
  hijack?(): unknown
  send?(...payload: never[]): unknown
}

/** An event of Fastify 5. See "Diagnostics Channel Hooks" in its reference. */
interface HandlerEvent {
  readonly reply: FastifyReply
  readonly async: boolean
}

const running = new WeakMap<FastifyReply, HttpHandler>()
/** The running replies on which `send` has not been called. */
const unsent = new WeakSet<FastifyReply>()
let isSubscribed = false

/** Turns a middleware into a Fastify `preHandler` hook. */
export function fastifyHook<Request>(middleware: Middleware<Request>) {
  if (!isSubscribed) watchHandlers()
  isSubscribed = true
  return (request: Request, reply: FastifyReply, done: (error?: Error) => void): void => {
    const response = reply.raw as ServerResponse
    // Copy the headers of earlier hooks, such as CORS, so that the middleware's replies have them too.
    setHeaders(response, reply.getHeaders())
    middleware(request, response, (error) => void done(error))
  }
}

function watchHandlers(): void {
  const on = (name: string, listener: (event: HandlerEvent) => void): void =>
    subscribe(`tracing:fastify.request.handler:${name}`, (event) => listener(event as HandlerEvent))
  on('start', ({ reply }) => enter(reply))
  on('end', ({ reply, async }) => async || leave(reply, false))
  on('asyncEnd', ({ reply }) => {
    // If the handler returned nothing, send the empty reply here, because Fastify does not once the client
    // has left.
    if (unsent.has(reply) && !reply.raw.headersSent && !reply.raw.writableEnded) reply.send?.()
    leave(reply, true)
  })
}

function enter(reply: FastifyReply): void {
  const handler = HttpHandler.find(reply.raw)
  if (handler === undefined) return
  running.set(reply, handler)
  handler.enter()
  unsent.add(reply)
  beforeCall(reply as Required<FastifyReply>, 'send', () => {
    unsent.delete(reply)
    LateReply.find(reply.raw)?.begin()
  })
  // Treat `hijack` as the end of the handler, because Fastify then publishes no end event.
  if (reply.hijack !== undefined)
    beforeCall(reply as Required<FastifyReply>, 'hijack', () => leave(reply, false))
}

function leave(reply: FastifyReply, isEnd: boolean): void {
  running.get(reply)?.leave(isEnd)
  running.delete(reply)
  unsent.delete(reply)
}
