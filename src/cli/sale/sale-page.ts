import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import * as z from 'zod'
import { pageFile, securityPolicy } from '../../gateway/admin/page-files.js'
import type { LocalCluster } from '../local-cluster/local-cluster.js'
import type { SaleReport } from '../printing/sale.js'
import type { SaleOptions } from './sale.js'
import { SALE_LIMITS } from './sale-limits.js'
import { holdSales, metricsOf } from './sales.js'

export interface SalePageState {
  readonly options: SaleOptions
  readonly reports: readonly SaleReport[]
  readonly isRunning: boolean
  /** The URL of the cluster's web page. */
  readonly clusterUrl: string
}

const count = ({ min, max }: { readonly min: number; readonly max: number }) => z.int().min(min).max(max)
const optionsSchema = z.strictObject({
  buyers: count(SALE_LIMITS.buyers),
  stock: count(SALE_LIMITS.stock),
  servers: count(SALE_LIMITS.servers),
  ttlMs: count(SALE_LIMITS.ttlMs),
  pauses: count(SALE_LIMITS.pauses),
  crashes: count(SALE_LIMITS.crashes),
})

/** A web page on which sales can be started and watched, one at a time. */
export class SalePage implements AsyncDisposable {
  readonly #cluster: LocalCluster
  readonly #end = new AbortController()
  readonly #server: Server
  #state: SalePageState
  #running: Promise<void> = Promise.resolve()

  constructor(cluster: LocalCluster, options: SaleOptions) {
    this.#cluster = cluster
    const clusterUrl = `http://${cluster.adminAddresses[0]}`
    this.#state = { options, reports: [], isRunning: false, clusterUrl }
    this.#server = createServer(async (request, response) => {
      const { status, contentType, body } = await this.#responseTo(request).catch((error: Error) => ({
        status: 400,
        contentType: 'text/plain; charset=utf-8',
        body: error.message,
      }))
      response.writeHead(status, {
        'content-type': contentType,
        'content-security-policy': securityPolicy([]),
      })
      response.end(body)
    })
  }

  async open(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve))
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort()
    this.#server.closeAllConnections()
    this.#server.close()
    await this.#running
  }

  async #responseTo(request: IncomingMessage) {
    const { url = '', method, headers } = request
    const json = (value: unknown) => ({
      status: 200,
      contentType: 'application/json',
      body: JSON.stringify(value),
    })
    if (url === '/state') return json(this.#state)
    if (url === '/metrics')
      return { status: 200, contentType: 'text/plain', body: await metricsOf(this.#cluster) }
    // Require this content type, which pages of other sites can't send.
    if (url === '/start' && method === 'POST' && headers['content-type'] === 'application/json') {
      if (!this.#state.isRunning) this.#start(optionsSchema.parse(JSON.parse(await text(request))))
      return json(this.#state)
    }
    const file = await pageFile(url === '/' ? '/sale.html' : url)
    return file ?? { status: 404, contentType: 'text/plain', body: 'not found' }
  }

  #start(options: SaleOptions): void {
    this.#state = { ...this.#state, options, reports: [], isRunning: true }
    const onProgress = (reports: readonly SaleReport[]): void => {
      this.#state = { ...this.#state, reports }
    }
    this.#running = holdSales(this.#cluster, options, this.#end.signal, onProgress).then(() => {
      this.#state = { ...this.#state, isRunning: false }
    })
  }
}
