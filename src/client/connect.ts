import { freshRandom } from '../platform/fresh-random.js'
import { anchored } from '../platform/input/paths.js'
import { random } from '../platform/random.js'
import { bearerTokenOf, createConnector, isGrpc, tokenFileOfEnvironment } from './connection/connector.js'
import { Keeper } from './keeper.js'
import { assertKnown } from './known-options.js'
import { warnIfNeverClosed } from './lifecycle/unclosed.js'
import { CONNECT_OPTIONS, type ConnectOptions, toAddresses, toSettings } from './options.js'
import { abortErrorOf } from './outcome.js'
import type { Ports } from './ports.js'
import { renewInBackground } from './renewal/background-renewer-thread.js'
import { processClock, processLabel } from './system.js'

/**
 * Connects to a cluster and opens a session. Rejects with a `ConnectError` if no node could be used within
 * `connectTimeoutMs`, with a `RefusedError` if the cluster refuses the session, or with the reason of
 * `signal`.
 *
 * @param addresses `host:port` of some nodes, in a list or separated by commas; the others are discovered. A
 * host may stand for several nodes or a load balancer, and `srv:_service._tcp.domain` for the nodes in these
 * SRV records
 */
export async function connect(
  addresses: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Keeper> {
  assertKnown(options, CONNECT_OPTIONS)
  const keeper = await connectWith(processPorts(options), addresses, { label: processLabel(), ...options })
  warnIfNeverClosed(keeper)
  return keeper
}

/** Creates the ports for the real clock, network and threads. Throws a `CredentialsError`. */
export function processPorts(options: Pick<ConnectOptions, 'tls' | 'token' | 'protocol'>): Ports {
  const { tls: written = process.env.LOCKKEEPER_TLS ?? '' } = options
  // A value that is not a string is passed on, and `createConnector` refuses it.
  const tls = typeof written === 'string' ? anchored(written) : written
  const protocol = isGrpc(options.protocol) ? 'grpc' : 'auto'
  const token = bearerTokenOf(options.token)
  const tokenFile = options.token === undefined ? tokenFileOfEnvironment() : ''
  // The renewer thread cannot call the program's token function, so it starts with the function's latest
  // result.
  let newestToken = typeof token === 'function' ? '' : token
  const askToken = typeof token === 'function' ? async () => (newestToken = await token()) : undefined
  return {
    clock: processClock,
    connector: createConnector(tls, askToken ?? token, protocol),
    random,
    secret: freshRandom,
    renewInBackground: (config, onFailure, isInUse) => {
      const credentials = { tls, protocol, token: newestToken, tokenFile } as const
      return renewInBackground(
        config,
        credentials,
        tokenFile === '' ? askToken : undefined,
        onFailure,
        isInUse,
      )
    },
    realTimeout: (delayMs) => AbortSignal.timeout(delayMs),
  }
}

/**
 * Like `connect()`, but with the given ports, as in a simulation. The connector is closed with the keeper, or
 * when connecting fails.
 */
export async function connectWith(
  ports: Ports,
  addresses: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Keeper> {
  const { signal } = options
  if (signal?.aborted) throw abortErrorOf(signal)
  const keeper = new Keeper(ports, toAddresses(addresses), toSettings(options))
  if (options.lazy) return keeper
  try {
    await (signal === undefined ? keeper.opened() : unlessAborted(keeper.opened(), signal))
    return keeper
  } catch (error) {
    await keeper.close()
    throw error
  }
}

function unlessAborted(promise: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(abortErrorOf(signal))
    signal.addEventListener('abort', onAbort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}
