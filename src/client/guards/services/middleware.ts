import {
  type IncomingHttpHeaders,
  type OutgoingHttpHeader,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http'
import { HttpHandler } from './http-handler.js'

/** What the requests of node:http, Express and Fastify have in common. */
export interface MiddlewareRequest {
  readonly headers: IncomingHttpHeaders
  readonly method?: string | undefined
  readonly url?: string | undefined
  readonly originalUrl?: string
  readonly body?: unknown
  readonly rawHeaders?: readonly string[]
  readonly raw?: { readonly rawHeaders?: readonly string[] }
}

/**
 * An Express-style middleware: it either replies or calls `next`. If `next` gets an error, it must reply
 * without running the handler. If `next` returns a promise, the handler is protected until that promise
 * settles.
 */
export type Middleware<Request> = (
  request: Request,
  response: ServerResponse,
  next: (error?: Error) => void,
) => void

export type ResponseHeaders = Record<string, OutgoingHttpHeader | undefined>

export function setHeaders(response: ServerResponse, headers: ResponseHeaders): void {
  for (const [name, value] of Object.entries(headers))
    if (value !== undefined) response.setHeader(name, value)
}

/**
 * Replies with problem details (RFC 9457), unless something else, such as a timeout, has replied meanwhile.
 */
export function sendProblem(
  response: ServerResponse,
  status: number,
  detail: string,
  headers: ResponseHeaders = {},
): void {
  HttpHandler.find(response)?.skip()
  if (response.headersSent) return
  response.writeHead(status, { ...headers, 'content-type': 'application/problem+json' })
  response.end(JSON.stringify({ status, title: STATUS_CODES[status], detail }))
}
