import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Registry } from 'prom-client'
import { HttpPort, type HttpPortOptions } from '../../platform/port/index.js'
import type { Check } from '../../protocol/readiness.js'
import { internalRefusal, RefusalError } from '../../protocol/refusal.js'
import { type ConnectCalls, errorResponse, type HttpResponse } from '../../service/connect-calls.js'
import { type MessageFormat, methodNamed } from '../../service/message-codec.js'
import { ESSENTIAL_CALLS } from '../../service/request-rates.js'
import type { ApiServer } from '../../service/server.js'
import { type AdminNode, originsOf, sharingHeaders } from './admin-nodes.js'
import { pageFile, securityPolicy } from './page-files.js'
import { bodyOf, httpClient, isRebound, REQUEST_BYTES_MAX, REQUEST_MS_MAX } from './requests.js'

/** What the port shows of a node that has loaded its data. */
export interface ObservedNode {
  readonly registry: Pick<Registry, 'contentType' | 'metrics'>
  /** Of `/readyz`. */
  readonly checks: () => readonly Check[]
  readonly api: Pick<ApiServer, 'call'>
  readonly connectCalls: ConnectCalls
}

interface AdminServerOptions
  extends Pick<HttpPortOptions, 'credentials' | 'connectionsMax' | 'clock' | 'logger'> {
  /** For the web page, which can also show and use them. */
  readonly otherNodes: readonly AdminNode[]
  /** Of all nodes: see `isRebound`. */
  readonly hostNames: ReadonlySet<string>
}

const SERVICE_PATH = '/lockkeeper.v1.Lockkeeper/'
const JSON_TYPE = 'application/json'
const FORMATS: readonly string[] = [JSON_TYPE, 'application/proto'] satisfies MessageFormat[]
const LOADING = 'this node loads its data, or is being repaired by its peers'

/**
 * The port for operators: health, metrics, the web page, and the calls of the contract over HTTP. It listens while the node
 * still loads its data, which may take a minute.
 */
export class AdminServer {
  readonly #port: HttpPort
  readonly #options: AdminServerOptions
  /** Of the pages of the other nodes. */
  readonly #origins: ReadonlySet<string>
  #node: ObservedNode | undefined
  #metrics: Promise<string> | undefined

  constructor(options: AdminServerOptions) {
    this.#options = options
    this.#origins = originsOf(options.otherNodes)
    this.#port = new HttpPort({
      ...options,
      listensFor: 'operators',
      onRequest: (request, response) => void this.#respond(request, response),
    })
  }

  /** Rejects with a `ListenError`. */
  listen(address: string): Promise<void> {
    return this.#port.listen(address)
  }

  /** To be called when the node has loaded its data, and with undefined when it has stopped. */
  observe(node: ObservedNode | undefined): void {
    this.#node = node
  }

  close(): void {
    this.#port.close()
  }

  /** Never rejects. */
  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { otherNodes, logger } = this.#options
    const { status, contentType, body } = await this.#responseTo(request, response).catch((error: unknown) =>
      errorResponse(error instanceof RefusalError ? error : internalRefusal(logger, error)),
    )
    const headers = {
      'content-type': contentType,
      'cache-control': 'no-store',
      'content-security-policy': securityPolicy(otherNodes),
      'x-content-type-options': 'nosniff',
      ...sharingHeaders(this.#origins, request.headers.origin),
    }
    response.statusCode = status
    response.setHeaders(new Map(Object.entries(headers)))
    this.#port.respond(request, response, request.method === 'HEAD' ? '' : body)
  }

  async #responseTo(request: IncomingMessage, response: ServerResponse): Promise<HttpResponse> {
    const [path = '', query] = (request.url ?? '').split('?', 2)
    // Before it talks to another node, a browser asks whether it may.
    if (request.method === 'OPTIONS') return text(204, '')
    if (path.startsWith(SERVICE_PATH))
      return await this.#call(path.slice(SERVICE_PATH.length), request, response)
    if (request.method !== 'GET' && request.method !== 'HEAD') return text(405, 'only GET is allowed here\n')
    switch (path) {
      case '/livez':
        return text(200, 'ok\n')
      case '/readyz':
        return readiness(
          this.#node?.checks() ?? [{ name: 'loaded', problem: LOADING }],
          new URLSearchParams(query).has('verbose'),
        )
      case '/metrics': {
        const { registry } = await this.#loadedFor(request, response)
        const body = await this.#metricsOf(registry)
        // All waiting scrapes resume at once, so respond in steps.
        await new Promise<void>((resolve) => this.#port.inStep(request, resolve))
        return { status: 200, body, contentType: registry.contentType }
      }
      case '/other-nodes': {
        await this.#loadedFor(request, response)
        return { status: 200, body: JSON.stringify(this.#options.otherNodes), contentType: JSON_TYPE }
      }
      default:
        return (
          pageFile(path) ??
          text(404, `this port has a web page at /, and /livez, /readyz, /metrics and ${SERVICE_PATH}…\n`)
        )
    }
  }

  async #call(name: string, request: IncomingMessage, response: ServerResponse): Promise<HttpResponse> {
    if (request.method !== 'POST') return text(405, 'send the request with POST\n')
    // Browsers send these only with the permission of the server, which only the pages of other nodes get.
    const format = request.headers['content-type']?.split(';')[0] ?? ''
    if (!isFormat(format)) return text(415, `the header content-type must be ${FORMATS.join(' or ')}\n`)
    if (isRebound(request, this.#options.hostNames))
      return text(403, 'use an IP address, localhost, or a name from the configuration of the nodes\n')
    const client = httpClient(request, response)
    const body = await bodyOf(request, this.#port.meter(request, response))
    if (body === undefined)
      return text(413, `a request has at most ${REQUEST_BYTES_MAX} bytes, and ${REQUEST_MS_MAX} ms\n`)
    const { connectCalls } = this.#loaded()
    // The calls that wait must not keep out those that would end their wait.
    if (!this.#port.serve(request, response, ESSENTIAL_CALLS.has(methodNamed(name) ?? '')))
      throw new RefusalError(
        'BUSY',
        'too many calls are in progress on this port; try again later, or use gRPC',
      )
    return await connectCalls.respond(name, format, body, client)
  }

  /** Made once for all who ask at the same time. */
  async #metricsOf(registry: ObservedNode['registry']): Promise<string> {
    this.#metrics ??= registry.metrics().finally(() => {
      this.#metrics = undefined
    })
    return await this.#metrics
  }

  /** For those who may see the status of the node. */
  async #loadedFor(request: IncomingMessage, response: ServerResponse): Promise<ObservedNode> {
    const node = this.#loaded()
    await node.api.call('getStatus', () => ({}), httpClient(request, response))
    return node
  }

  #loaded(): ObservedNode {
    if (this.#node === undefined) throw new RefusalError('BUSY', LOADING)
    return this.#node
  }
}

function isFormat(type: string): type is MessageFormat {
  return FORMATS.includes(type)
}

function text(status: number, body: string): HttpResponse {
  return { status, contentType: 'text/plain; charset=utf-8', body }
}

/** As Kubernetes writes it: `ok`, or a line for each check. */
function readiness(checks: readonly Check[], isVerbose: boolean): HttpResponse {
  const isReady = checks.every(({ problem }) => problem === undefined)
  if (isReady && !isVerbose) return text(200, 'ok\n')
  const lines = checks.map(({ name, problem, note }) =>
    problem === undefined
      ? `[+]${name} ok${note === undefined ? '' : ` ${note}`}`
      : `[-]${name} failed: ${problem}`,
  )
  const summary = `readyz check ${isReady ? 'passed' : 'failed'}`
  return text(isReady ? 200 : 503, `${[...lines, summary].join('\n')}\n`)
}
