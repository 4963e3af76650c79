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

/** See "Diagnostics Channel Hooks" in the reference of Fastify 5. */
interface HandlerEvent {
  readonly reply: FastifyReply
  readonly async: boolean
}

/** The replies whose handlers are running. */
const running = new WeakMap<FastifyReply, HttpHandler>()
/** Those of them for which `send` has not been called. */
const unsent = new WeakSet<FastifyReply>()
let isSubscribed = false

/** Makes a `preHandler` hook of Fastify from a middleware. */
export function fastifyHook<Request>(middleware: Middleware<Request>) {
  if (!isSubscribed) watchHandlers()
  isSubscribed = true
  return (request: Request, reply: FastifyReply, done: (error?: Error) => void): void => {
    const response = reply.raw as ServerResponse
    // The headers of earlier hooks, such as CORS, also belong on the replies of the middleware.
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
    // Fastify sends the empty reply of a handler that returns nothing only if the client is still there.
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
  // Fastify does not publish the end of a handler that takes over the response.
  if (reply.hijack !== undefined)
    beforeCall(reply as Required<FastifyReply>, 'hijack', () => leave(reply, false))
}

function leave(reply: FastifyReply, isEnd: boolean): void {
  running.get(reply)?.leave(isEnd)
  running.delete(reply)
  unsent.delete(reply)
}
