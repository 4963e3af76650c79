import { systemClock } from '../../platform/clock.js'
import { type ClientCredentials, clientCredentials } from '../../platform/tls/credential-files.js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { bootTimeMs } from '../time/boot-time.js'
import { openTransport } from './handshake.js'
import { SharedConnection } from './shared-connection.js'
import type { ConnectionEnvironment, Destination } from './transport.js'

const SYSTEM: ConnectionEnvironment = {
  nowMs: bootTimeMs,
  after: systemClock.after,
  afterInBackground: (delayMs, action) => systemClock.after(delayMs, action, true),
  methods: LockkeeperService,
  openTransport,
}

/**
 * The connection pool of this process. Sessions share connections, because reconnecting each of 500 sessions
 * after the loss of a leader takes longer than the election.
 */
export class Connections {
  readonly #byAddress = new Map<string, Set<SharedConnection>>()
  readonly #credentials = new Map<string, ClientCredentials>()
  readonly #environment: ConnectionEnvironment

  constructor(environment: ConnectionEnvironment = SYSTEM) {
    this.#environment = environment
  }

  /**
   * Returns one object per directory, so that clients with the same directory share connections. Throws a
   * `CredentialsError`.
   */
  credentialsIn(directory: string): ClientCredentials {
    const known = this.#credentials.get(directory) ?? clientCredentials(directory)
    this.#credentials.set(directory, known)
    return known
  }

  /** Returns an existing connection that has room, or a new one. The caller must add a user to it at once. */
  to(destination: Destination): SharedConnection {
    const { address, credentials, isGrpcForced } = destination
    const all = this.#byAddress.get(address) ?? new Set()
    for (const each of all)
      if (
        each.hasRoom &&
        each.destination.credentials === credentials &&
        each.destination.isGrpcForced === isGrpcForced
      )
        return each
    const connection = new SharedConnection(this.#environment, destination, () => {
      all.delete(connection)
      if (all.size === 0) this.#byAddress.delete(address)
    })
    this.#byAddress.set(address, all.add(connection))
    return connection
  }
}

export const processConnections = new Connections()
