import {
  type IncomingHttpHeaders,
  type OutgoingHttpHeader,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http'
import { HandlerRun } from './handler-run.js'

/** What the requests of node:http, Express and Fastify have in common. */
export interface MiddlewareRequest {
  readonly headers: IncomingHttpHeaders
  readonly method?: string | undefined
  readonly url?: string | undefined
  readonly originalUrl?: string
  readonly body?: unknown
}

/** As in Express: it replies itself, or calls `next`. If `next` gets an error, it must reply without running the handler. */
export type Middleware<Request> = (
  request: Request,
  response: ServerResponse,
  next: (error?: Error) => void,
) => void

export type ResponseHeaders = Record<string, OutgoingHttpHeader | undefined>

/** Makes a `preHandler` hook of Fastify from a middleware. */
export function fastifyHook<Request>(middleware: Middleware<Request>) {
  return (
    request: Request,
    reply: { readonly raw: ServerResponse; getHeaders(): ResponseHeaders },
    done: (error?: Error) => void,
  ): void => {
    // The headers of earlier hooks, such as CORS, also belong on the replies of the middleware.
    setHeaders(reply.raw, reply.getHeaders())
    middleware(request, reply.raw, done)
  }
}

export function setHeaders(response: ServerResponse, headers: ResponseHeaders): void {
  for (const [name, value] of Object.entries(headers))
    if (value !== undefined) response.setHeader(name, value)
}

/** Replies with problem details (RFC 9457), unless something else, such as a timeout, has replied meanwhile. */
export function sendProblem(
  response: ServerResponse,
  status: number,
  detail: string,
  headers: ResponseHeaders = {},
): void {
  if (response.headersSent) return
  response.writeHead(status, { ...headers, 'content-type': 'application/problem+json' })
  response.end(JSON.stringify({ status, title: STATUS_CODES[status], detail }))
}

/** Calls `listener` before each call of the method. A response has no events for these, and none at all once its client is gone. */
export function beforeCall(
  response: ServerResponse,
  method: 'writeHead' | 'write' | 'end',
  listener: (...args: unknown[]) => void,
): void {
  const original = response[method]
  response[method] = (...args: unknown[]) => {
    listener(...args)
    return Reflect.apply(original, response, args)
  }
}

/** Lasts until the response is ended. */
export function handlerRunOf(response: ServerResponse, abandonMs: number): HandlerRun {
  const run = new HandlerRun(abandonMs)
  beforeCall(response, 'end', () => run.end())
  if (response.destroyed) run.disconnected()
  else response.once('close', () => run.disconnected())
  return run
}
