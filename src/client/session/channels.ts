import { checkServerIdentity } from 'node:tls'
import { type ChannelCredentials, credentials as grpcCredentials } from '@grpc/grpc-js'
import { grpcTarget } from '../../platform/dns/grpc-target.js'
import { hostOf } from '../../platform/dns/names.js'
import {
  type ClientCredentials,
  type Credentials,
  clientCredentials,
} from '../../platform/tls/credential-files.js'
import { LockkeeperClient } from '../../protocol/grpc-client.js'

/** Streams and calls on one connection. A node allows some hundreds. */
const USERS_MAX = 64
const FRAME_BYTES_MAX = 4 * 1024 * 1024
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024

const CHANNEL_OPTIONS = {
  'grpc.max_send_message_length': FRAME_BYTES_MAX,
  'grpc.max_receive_message_length': RESPONSE_BYTES_MAX,
  // It would count every message, and nobody reads that.
  'grpc.enable_channelz': 0,
  // The addresses are those of the nodes: no proxy of the environment, no configuration from DNS.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  // Requests are repeated here, with their numbers; a second mechanism underneath would hide what happens.
  'grpc.enable_retries': 0,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.min_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 500,
  // Finds connections whose packets are lost silently, and keeps proxies from closing them as idle.
  'grpc.keepalive_time_ms': 5_000,
  'grpc.keepalive_timeout_ms': 2_000,
  // Closed with its last user, so that the process can end.
  'grpc.use_local_subchannel_pool': 1,
  // TLS has no server names for IP addresses. `channelCredentials` checks the host.
  'grpc.ssl_target_name_override': 'node.lockkeeper',
}

/** A connection to an address, while anything uses it. */
export interface SharedChannel {
  readonly address: string
  /** Undefined without TLS. */
  readonly credentials: Pick<Credentials, 'context'> | undefined
  readonly client: LockkeeperClient
  users: number
  /** It gets no new users. A new connection may be accepted, or lead to another node behind the same address. */
  isRetired: boolean
}

/**
 * The connections of this process. Sessions share them: when a leader is lost, each of its clients tries one node and then another, and new
 * connections each time took 500 clients of one process longer than the election.
 */
export class Channels {
  readonly #byAddress = new Map<string, Set<SharedChannel>>()
  /** By directory. */
  readonly #credentials = new Map<string, ClientCredentials>()

  /** The same object for all clients with this directory, so that they share connections. Throws a `CredentialsError`. */
  credentialsIn(directory: string): ClientCredentials {
    const known = this.#credentials.get(directory) ?? clientCredentials(directory)
    this.#credentials.set(directory, known)
    return known
  }

  /** With the newest credentials in `files`, or without TLS. */
  use(address: string, files: ClientCredentials | undefined): SharedChannel {
    const credentials = files?.current()
    let channels = this.#byAddress.get(address)
    if (channels === undefined) {
      channels = new Set()
      this.#byAddress.set(address, channels)
    }
    let channel = [...channels].find(
      (each) => each.credentials === credentials && each.users < USERS_MAX && !each.isRetired,
    )
    if (channel === undefined) {
      const client = new LockkeeperClient(
        grpcTarget(address),
        channelCredentials(address, credentials),
        CHANNEL_OPTIONS,
      )
      channel = { address, credentials, client, users: 0, isRetired: false }
      channels.add(channel)
    }
    channel.users++
    return channel
  }

  unuse(channel: SharedChannel): void {
    if (--channel.users > 0) return
    const channels = this.#byAddress.get(channel.address)
    channels?.delete(channel)
    if (channels?.size === 0) this.#byAddress.delete(channel.address)
    channel.client.close()
  }
}

/** The certificate of a node is valid for its host name or IP address. */
function channelCredentials(
  address: string,
  credentials: Pick<Credentials, 'context'> | undefined,
): ChannelCredentials {
  if (credentials === undefined) return grpcCredentials.createInsecure()
  return grpcCredentials.createFromSecureContext(credentials.context, {
    checkServerIdentity: (_, certificate) => checkServerIdentity(hostOf(address), certificate),
  })
}

export const processChannels = new Channels()
