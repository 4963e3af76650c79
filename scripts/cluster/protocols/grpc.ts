import type { EventEmitter } from 'node:events'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'
import { Client, credentials, Metadata, type StatusObject, status } from '@grpc/grpc-js'
import { hostOf } from '../../../src/platform/dns/names.js'
import type { Wire, WireCall, WireListener, WireMethod } from './contract-client.js'
import { type Endpoint, secureContextOf } from './endpoint.js'
import { CallFailure, DEADLINE, DISCONNECTED } from './lock-client.js'

type SurfaceCall = EventEmitter & { cancel(): void }

/** Without a pool of its own, a channel would share its connection with all others to this address. */
const OPTIONS = {
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_channelz': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.ssl_target_name_override': 'localhost',
}

/** A channel of stock grpc-js. */
export class GrpcWire implements Wire {
  readonly #client: Client
  readonly #calls = new Set<SurfaceCall>()
  readonly #metadata: Metadata
  #isClosed = false

  constructor({ address, tls }: Endpoint, headers: Record<string, string>) {
    const identity = {
      checkServerIdentity: (_: string, shown: PeerCertificate) => {
        // If a channel is closed after a failure, grpc-js still connects once more, and keeps that connection.
        if (this.#isClosed) return new Error('the channel is closed')
        // TLS names a server only by a host name, and the certificates of a local cluster have its IP address.
        return checkServerIdentity(hostOf(address), shown)
      },
    }
    const channel = tls
      ? credentials.createFromSecureContext(secureContextOf(tls), identity)
      : credentials.createInsecure()
    this.#client = new Client(address, channel, OPTIONS)
    this.#metadata = Metadata.fromHttp2Headers(headers)
  }

  open<Request, Response>(
    method: WireMethod<Request, Response>,
    request: Request,
    { onResponse, onEnd }: WireListener<Response>,
    timeoutMs: number | undefined,
  ): WireCall<Request> {
    if (this.#isClosed) throw DISCONNECTED
    const codec = [method.path, method.requestSerialize, method.responseDeserialize] as const
    const options = timeoutMs === undefined ? {} : { deadline: Date.now() + timeoutMs }
    const begun = (call: SurfaceCall): WireCall<Request> => {
      this.#calls.add(call)
      call.on('error', () => undefined)
      call.on('status', (ending: StatusObject) => {
        this.#calls.delete(call)
        onEnd(failureOf(ending))
      })
      return { cancel: () => call.cancel() }
    }
    if (!method.responseStream)
      return begun(
        this.#client.makeUnaryRequest(
          ...codec,
          request,
          this.#metadata,
          options,
          (_, response) => response && onResponse(response),
        ),
      )
    if (!method.requestStream)
      return begun(
        this.#client
          .makeServerStreamRequest(...codec, request, this.#metadata, options)
          .on('data', onResponse),
      )
    const stream = this.#client
      .makeBidiStreamRequest(...codec, this.#metadata, options)
      .on('data', onResponse)
    stream.write(request)
    return { ...begun(stream), send: (next) => new Promise((resolve) => stream.write(next, resolve)) }
  }

  close(): void {
    this.#isClosed = true
    for (const call of this.#calls) call.cancel()
    this.#client.close()
  }
}

function failureOf({ code, details, metadata }: StatusObject): CallFailure | undefined {
  if (code === status.OK) return undefined
  if (code === status.DEADLINE_EXCEEDED) return DEADLINE
  // The API of etcd has no codes of its own.
  if (code === status.RESOURCE_EXHAUSTED) return new CallFailure('LIMIT', details)
  const isBroken = code === status.UNAVAILABLE || code === status.CANCELLED || details.includes('RST_STREAM')
  const refusal = metadata.get('lockkeeper-code')[0]?.toString()
  return new CallFailure(refusal ?? (isBroken ? DISCONNECTED.code : status[code]), details)
}
