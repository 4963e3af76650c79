import { once } from 'node:events'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import express from 'express'
import fastify from 'fastify'
import { fastifyHook, type Middleware, type MiddlewareRequest } from '../../../src/client/guards/index.js'

/** Every response also has the headers `location` and `set-cookie`. */
export type WebHandler = (request: MiddlewareRequest) => Promise<[status: number, body: string]>

export interface WebServer extends Disposable {
  readonly url: string
  /** In order of arrival. */
  readonly responses: readonly ServerResponse[]
}

/** The full run repeats some tests with that version. */
export const IS_EXPRESS_4 = 'query' in express

const HEADERS = { Location: '/payments/1', 'Set-Cookie': 'session=secret' }

/** A body parser, the middleware and the handler, in the usual way of each framework. */
export const WEB_SERVERS: Record<
  string,
  (middleware: Middleware<MiddlewareRequest>, handler: WebHandler) => Promise<WebServer>
> = {
  'node:http': (middleware, handler) =>
    listen(
      createServer(async (request, response) => {
        if (request.headers['content-type'] === 'application/json')
          Object.assign(request, { body: await json(request) })
        middleware(request, response, async (error) => {
          const [status, body] = error === undefined ? await handler(request) : [500, '']
          response.writeHead(status, HEADERS).write(Buffer.from(body).toString('hex'), 'hex')
          response.end()
        })
      }),
    ),

  Express(middleware, handler) {
    const app = express().set('env', 'test')
    app.use(express.json(), middleware, async (request: express.Request, response: express.Response) => {
      const [status, body] = await handler(request)
      response.status(status).set(HEADERS).send(body)
    })
    return listen(createServer(app))
  },

  async Fastify(middleware, handler) {
    const app = fastify()
    app.all('*', { preHandler: fastifyHook(middleware) }, async (request, reply) => {
      const [status, body] = await handler(request)
      reply.code(status).headers(HEADERS)
      return body
    })
    await app.ready()
    return await listen(app.server)
  },
}

async function listen(server: Server): Promise<WebServer> {
  const responses: ServerResponse[] = []
  server.keepAliveTimeout = 120_000
  server.on('request', (_request, response) => responses.push(response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, responses, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

export function post(
  url: string,
  headers: Record<string, string>,
  body: object = {},
  signal: AbortSignal | null = null,
): Promise<Response> {
  return fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
    signal,
  })
}
