import { randomUUID } from 'node:crypto'
import { isIP } from 'node:net'
import { experimental, Metadata, status } from '@grpc/grpc-js'
import { FRESH_MS, KnownName } from './known-names.js'
import { hostOf, srvNameOf } from './names.js'

/** Unique, because several copies of this package may share one gRPC. */
const SCHEME = `lockkeeper-${randomUUID()}`

/** What to give a gRPC client so that it resolves `host:port` or an SRV address through `KnownName`. */
export function grpcTarget(address: string): string {
  if (isIP(hostOf(address)) !== 0) return address
  experimental.registerResolver(SCHEME, ChannelResolver)
  return `${SCHEME}:${address}`
}

/** gRPC asks it before a channel connects, and whenever a connection has failed or ended. */
class ChannelResolver implements experimental.Resolver {
  readonly #name: KnownName
  readonly #listener: experimental.ResolverListener
  #timer: NodeJS.Timeout | undefined
  #nextMs = 0

  constructor({ path }: experimental.GrpcUri, listener: experimental.ResolverListener) {
    this.#name = KnownName.of(path)
    this.#listener = listener
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return srvNameOf(path) === undefined ? path : hostOf(path)
  }

  updateResolution(): void {
    this.#name.users.add(this)
    // Not at once: gRPC asks again as soon as the result has failed.
    this.#timer ??= setTimeout(() => void this.#resolve(), Math.max(0, this.#nextMs - performance.now()))
  }

  destroy(): void {
    this.#name.users.delete(this)
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  async #resolve(): Promise<void> {
    const timer = this.#timer
    const result = await this.#result()
    if (timer !== this.#timer) return
    this.#timer = undefined
    this.#nextMs = performance.now() + FRESH_MS
    this.#listener(result, {}, null, '')
  }

  async #result(): Promise<Parameters<experimental.ResolverListener>[0]> {
    try {
      const endpoints = await this.#name.endpoints()
      return { ok: true, value: endpoints.map((endpoint) => ({ addresses: [endpoint] })) }
    } catch (error) {
      const details = this.#name.describeFailure(error as Error)
      return { ok: false, error: { code: status.UNAVAILABLE, details, metadata: new Metadata() } }
    }
  }
}
