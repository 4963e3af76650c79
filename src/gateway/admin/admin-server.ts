import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { systemClock } from '../../platform/clock.js'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { Listener } from '../../platform/net/listener.js'
import { purposeOf } from '../../protocol/call-purpose.js'
import { NO_PAYLOAD } from '../../protocol/frames.js'
import type { LinkedMethod } from '../../protocol/link.js'
import { contractMethod, METHODS } from '../../protocol/methods.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import type { Check } from '../../protocol/readiness.js'
import { CALLER_LEFT, internalRefusal, RefusalError } from '../../protocol/refusal.js'
import { ClientConnection } from '../admission/client-connection.js'
import type { GatewayParts } from '../gateway-parts.js'
import { type AdminNode, adminNodesOf, hostNamesOf, originsOf, sharingHeaders } from './admin-nodes.js'
import { pageFile, securityPolicy } from './page-files.js'
import { bodyOf, ENCODINGS, encodingOf, isRebound, REQUEST_BYTES_MAX, REQUEST_MS_MAX } from './requests.js'
import { errorResponse, type HttpResponse, readiness, text, unreadCall } from './responses.js'

const SERVICE_PATH = '/lockkeeper.v1.Lockkeeper/'
const NO_CONTENT = 204
const JSON_TYPE = 'application/json'
const FORMATS: readonly string[] = [JSON_TYPE, 'application/proto']
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8'
/** The limit is low because HTTP/1 clients rarely pipeline requests. */
const CALLS_PER_CONNECTION_MAX = 4
const TIMER_MS_MAX = 2 ** 31 - 1

interface HttpExchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly accepted: AcceptedConnection
  readonly connection: ClientConnection
}

/**
 * The admin port: health, metrics, the web page, and the unary API calls over HTTP. It already listens while
 * the node loads its data, which may take a minute.
 */
export class AdminServer {
  readonly listener: Listener
  readonly #parts: GatewayParts
  readonly #otherNodes: readonly AdminNode[]
  readonly #origins: ReadonlySet<string>
  readonly #hostNames: ReadonlySet<string>
  readonly #securityPolicy: string
  #codec: Promise<typeof import('./message-codec.js')> | undefined
  #waiting = 0

  constructor(parts: GatewayParts) {
    const { config, relay, credentials: files, connectionsMax, logger } = parts
    this.#parts = parts
    this.#otherNodes = adminNodesOf(config.nodes.filter(({ id }) => id !== config.id))
    this.#origins = originsOf(this.#otherNodes)
    this.#hostNames = hostNamesOf(config.nodes)
    this.#securityPolicy = securityPolicy(this.#otherNodes)
    const clients = new WeakMap<Socket, Pick<HttpExchange, 'accepted' | 'connection'>>()
    // This server never listens. The listener below hands it connections.
    const server = createServer({ requireHostHeader: false }, (request, response) => {
      void this.#respond({ request, response, ...clients.get(request.socket)! })
    })
    this.listener = new Listener({
      listensFor: 'operators',
      limits: {
        ...parts.limits.admin,
        connectionsMax: connectionsMax.operators,
        connectionsPerAddressMax: connectionsMax.operators,
      },
      tls: files && { files, protocols: ['http/1.1'], isCertificateOptional: true },
      clock: systemClock,
      logger,
      onConnection: (accepted) => {
        const connection = new ClientConnection(relay, accepted, {
          callsMax: CALLS_PER_CONNECTION_MAX,
          // Share one pacer queue per address, because an HTTP/1 client uses a pool of connections.
          flow: { id: accepted.address, protocol: 'json' },
        })
        clients.set(accepted.socket, { accepted, connection })
        accepted.socket.once('close', () => connection.close())
        server.emit('connection', accepted.socket)
      },
    })
  }

  /** Never rejects. */
  async #respond(exchange: HttpExchange): Promise<void> {
    const { request, response, accepted } = exchange
    const { status, contentType, body } = await this.#responseTo(exchange).catch((error: unknown) =>
      errorResponse(error instanceof RefusalError ? error : internalRefusal(this.#parts.logger, error)),
    )
    // Restart the connection's idle timer.
    accepted.retain()
    accepted.release()
    response.writeHead(status, {
      'content-type': contentType,
      'cache-control': 'no-store',
      'content-security-policy': this.#securityPolicy,
      'x-content-type-options': 'nosniff',
      ...(status !== NO_CONTENT && { 'content-length': Buffer.byteLength(body) }),
      ...sharingHeaders(this.#origins, request.headers.origin),
    })
    response.end(body)
    accepted.onBuffered(body.length)
  }

  async #responseTo(exchange: HttpExchange): Promise<HttpResponse> {
    const { url = '', method } = exchange.request
    const [path = '', query] = url.split('?', 2)
    // This is a CORS preflight request.
    if (method === 'OPTIONS') return text(NO_CONTENT, '')
    if (path.startsWith(SERVICE_PATH)) return await this.#call(path.slice(SERVICE_PATH.length), exchange)
    if (method !== 'GET' && method !== 'HEAD') return text(405, 'only GET is allowed here\n')
    switch (path) {
      case '/livez': {
        const { refusal } = this.#parts.relay.link
        return refusal === undefined ? text(200, 'ok\n') : text(503, `${refusal.message}\n`)
      }
      case '/readyz':
        return readiness(await checksOf(exchange), new URLSearchParams(query).has('verbose'))
      case '/metrics':
        return { status: 200, body: await askCore(exchange, 'metrics'), contentType: METRICS_TYPE }
      case '/other-nodes':
        // Check access: this call fails unless the caller may see the node's status.
        await askCore(exchange, 'getStatus')
        return { status: 200, body: JSON.stringify(this.#otherNodes), contentType: JSON_TYPE }
      default:
        return (
          pageFile(path) ??
          text(404, `this port has a web page at /, and /livez, /readyz, /metrics and ${SERVICE_PATH}…\n`)
        )
    }
  }

  async #call(name: string, exchange: HttpExchange): Promise<HttpResponse> {
    const { request, accepted } = exchange
    if (request.method !== 'POST') return unreadCall(405, 'INVALID', 'send the request with POST')
    // These content types force a CORS preflight, which only the other nodes' pages pass.
    const format = request.headers['content-type']?.split(';')[0]?.trim().toLowerCase() ?? ''
    if (!FORMATS.includes(format))
      return unreadCall(415, 'INVALID', `the header content-type must be ${FORMATS.join(' or ')}`)
    if (!ENCODINGS.includes(encodingOf(request)))
      return unreadCall(415, 'INVALID', `the header content-encoding must be ${ENCODINGS.join(' or ')}`)
    if (isRebound(request, accepted, this.#hostNames))
      return unreadCall(
        403,
        'PERMISSION_DENIED',
        'use an IP address, localhost, or a name from the configuration of the nodes',
      )
    const body = await bodyOf(request)
    if (body === undefined)
      return unreadCall(
        413,
        'LIMIT',
        `nothing was done, because a request has at most ${REQUEST_BYTES_MAX} bytes, and ${REQUEST_MS_MAX} ms`,
      )
    const method = contractMethod(name)
    if (method === undefined || METHODS[method].responseStream)
      throw new RefusalError('UNSUPPORTED', `there is no unary call ${name}: see lockkeeper.proto`)
    if (format !== JSON_TYPE)
      return { status: 200, contentType: format, body: await this.#wait(exchange, method, body) }
    this.#codec ??= this.#parts.load(() => import('./message-codec.js'))
    const { requestFromJson, responseToJson } = await this.#codec
    const response = await this.#wait(exchange, method, requestFromJson(method, body))
    return { status: 200, contentType: format, body: responseToJson(method, response) }
  }

  /**
   * Forwards the call to the core. Calls for new work are limited, so that waiting acquires can't crowd out
   * releases.
   */
  async #wait(exchange: HttpExchange, method: LinkedMethod, request: Uint8Array): Promise<Buffer> {
    if (
      this.#waiting >= this.#parts.connectionsMax.operators * NODE_LIMITS.adminWaitingPart &&
      purposeOf(method) === 'takes'
    )
      throw new RefusalError(
        'BUSY',
        'too many calls are in progress on this port; try again later, or use gRPC',
      )
    this.#waiting++
    try {
      return await askCore(exchange, method, request)
    } finally {
      this.#waiting--
    }
  }
}

/** Rejects with a `RefusalError`: `CALLER_LEFT` if the client has disconnected or its timeout has passed. */
function askCore(
  { request: { headers }, accepted: { socket }, connection }: HttpExchange,
  method: LinkedMethod,
  request = NO_PAYLOAD,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    if (socket.destroyed) throw CALLER_LEFT
    const wantedMs = Number(headers['connect-timeout-ms'])
    const timeoutMs = wantedMs > 0 && wantedMs <= TIMER_MS_MAX ? wantedMs : 0
    const onEnd = (refusal: RefusalError | undefined): void => {
      call.cancel()
      clearTimeout(timeout)
      socket.off('close', leave)
      if (refusal !== undefined) reject(refusal)
    }
    const leave = (): void => onEnd(CALLER_LEFT)
    const opening = { method, request, authorization: headers.authorization ?? '', timeoutMs }
    const call = connection.open(opening, { onResponse: resolve, onEnd })
    // Enforce the timeout here, because no gRPC library does it on this port.
    const timeout = timeoutMs > 0 ? setTimeout(leave, timeoutMs) : undefined
    socket.once('close', leave)
  })
}

/** Returns the readiness checks. If the core is loading or hung, its refusal becomes a failed check. */
async function checksOf(exchange: HttpExchange): Promise<readonly Check[]> {
  try {
    return JSON.parse((await askCore(exchange, 'readiness')).toString())
  } catch (error) {
    return [{ name: 'loaded', problem: (error as Error).message }]
  }
}
