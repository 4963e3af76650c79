import { checkServerIdentity } from 'node:tls'
import { Client, credentials as grpcCredentials, Metadata, type StatusObject, status } from '@grpc/grpc-js'
import { hostOf, serverNameOf, srvNameOf } from '../../platform/dns/names.js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { NoReplyError, RefusedError, UnreachableError } from '../errors.js'
import type { Problem } from '../ports.js'
import { toRefusalName } from '../refusals.js'
import { explained, NOT_FOR_CLIENTS } from './problems.js'
import {
  type CallHeader,
  type CallReceiver,
  type CallTransport,
  type Destination,
  PING_AFTER_MS,
  PONG_WITHIN_MS,
  RESPONSE_BYTES_MAX,
  type TransportCall,
} from './transport.js'

/** The limit on streams per HTTP/2 connection. Proxies often allow only a hundred. */
const CHANNEL_CALLS_MAX = 64
/** Matches the empty suffix that gRPC adds to some error messages. */
const EMPTY_NOTE = /\.? Resolution note: *$/

const CHANNEL_OPTIONS = {
  'grpc.max_receive_message_length': RESPONSE_BYTES_MAX,
  // Channelz would count every message, and nobody reads its statistics.
  'grpc.enable_channelz': 0,
  // Connect to the nodes directly, ignoring proxy variables and service configs in DNS.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  // The session retries requests itself, and retries in gRPC would hide failures from it.
  'grpc.enable_retries': 0,
  'grpc.keepalive_time_ms': PING_AFTER_MS,
  'grpc.keepalive_timeout_ms': PONG_WITHIN_MS,
  // Without the global pool, a connection closes with its channel, so the process can exit.
  'grpc.use_local_subchannel_pool': 1,
}

const asItIs = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/**
 * The gRPC transport, for use behind HTTP/2 proxies. It is loaded on demand, so no other file of the client
 * may import gRPC.
 */
export class GrpcTransport implements CallTransport {
  readonly isDirect = false
  readonly #destination: Destination
  readonly #endpoint: string
  /** The open channels, each with its number of calls. */
  readonly #channels = new Map<Client, number>()

  /** @param endpoint the resolved `ip:port` of the destination */
  constructor(destination: Destination, endpoint: string) {
    this.#destination = destination
    this.#endpoint = endpoint
  }

  /** Opens every call as a bidirectional stream, since all kinds of call look the same on the wire. */
  open({ method, request, authorization, timeoutMs }: CallHeader, receiver: CallReceiver): TransportCall {
    const { path, requestStream, responseStream } = LockkeeperService[method]
    const metadata = new Metadata()
    if (authorization !== '') metadata.set('authorization', authorization)
    const options = timeoutMs === 0 ? {} : { deadline: Date.now() + timeoutMs }
    const channel = this.#use()
    const stream = channel.makeBidiStreamRequest(path, asItIs, asItIs, metadata, options)
    let isCancelled = false
    stream.on('data', (response: Buffer) => {
      if (isCancelled) return
      if (responseStream && !requestStream) stream.pause()
      receiver.onResponse(response)
    })
    // Ignore 'error', because 'status' carries the same information. Report the status at 'end', after the
    // buffered responses.
    stream.on('error', () => undefined)
    stream.once('status', (ended: StatusObject) => {
      this.#unuse(channel)
      stream.once('end', () => isCancelled || receiver.onEnd(this.#problemOf(ended)))
    })
    if (request !== undefined) stream.write(request)
    if (!requestStream) stream.end()
    return {
      send: (further) => void stream.write(further),
      resume: () => void stream.resume(),
      cancel: () => {
        isCancelled = true
        stream.resume().cancel()
      },
    }
  }

  /** Does nothing, because a gRPC channel without calls never keeps the process running. */
  setIdle(): void {}

  close(): void {
    for (const channel of this.#channels.keys()) channel.close()
    this.#channels.clear()
  }

  #use(): Client {
    const [channel, calls] = [...this.#channels].find(([, each]) => each < CHANNEL_CALLS_MAX) ?? [
      this.#connect(),
      0,
    ]
    this.#channels.set(channel, calls + 1)
    return channel
  }

  #unuse(channel: Client): void {
    const calls = this.#channels.get(channel)
    if (calls === undefined) return
    if (calls > 1 || this.#channels.size === 1) return void this.#channels.set(channel, calls - 1)
    this.#channels.delete(channel)
    channel.close()
  }

  #connect(): Client {
    const { address, credentials } = this.#destination
    const host = hostOf(address)
    const security =
      credentials === undefined
        ? grpcCredentials.createInsecure()
        : grpcCredentials.createFromSecureContext(credentials.context, {
            // After a failure, grpc-js reconnects once even if the channel is closed. Reject that connection,
            // or it would stay open.
            checkServerIdentity: (_, certificate) =>
              this.#channels.has(channel)
                ? checkServerIdentity(host, certificate)
                : new Error('the channel is closed'),
          })
    const channel: Client = new Client(this.#endpoint, security, {
      ...CHANNEL_OPTIONS,
      'grpc.default_authority': srvNameOf(address) === undefined ? address : host,
      'grpc.ssl_target_name_override': serverNameOf(address),
    })
    return channel
  }

  #problemOf({ code, details, metadata }: StatusObject): Problem | undefined {
    if (code === status.OK) return undefined
    const refusal = toRefusalName(metadata.get('lockkeeper-code')[0]?.toString())
    if (refusal !== undefined) return new RefusedError(refusal, details)
    const text = explained(details.replace(EMPTY_NOTE, ''), this.#destination.credentials)
    const hint = code === status.UNIMPLEMENTED ? `; ${NOT_FOR_CLIENTS}` : ''
    const message = `${status[code] ?? code}: ${text}${hint}`
    return code === status.DEADLINE_EXCEEDED ? new NoReplyError(message) : new UnreachableError(message)
  }
}
