import { KnownName } from '../../platform/dns/known-names.js'
import type { ClientCredentials } from '../../platform/tls/credential-files.js'
import type { BackupResponse, WatchRequest, WatchResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, ResponseOf, UnaryMethod } from '../../protocol/methods.js'
import { UnreachableError } from '../errors.js'
import type { BearerToken } from '../options.js'
import type { Connector, KnownCluster, Link, LinkHandlers, Problem } from '../ports.js'
import { identityIn, identityOf, otherCluster } from './cluster-identity.js'
import type { Connections } from './connections.js'
import { type CallHandlers, type CallOwner, OutgoingCall } from './outgoing-call.js'
import type { SharedConnection } from './shared-connection.js'
import { TokenSource } from './token-source.js'
import type { CallName } from './transport.js'

/** A frozen node accepts a connection and never replies. A live one makes a checkpoint before the first part. */
const BACKUP_PART_MS_MAX = 15_000
/** The call that waits for a check has its own limit. This one only ends a check whose callers are gone. */
const CHECK_MS_MAX = 5_000

export interface ConnectorSettings {
  readonly connections: Connections
  /** Undefined without TLS. */
  readonly credentials: ClientCredentials | undefined
  readonly token: BearerToken
  readonly isGrpcForced: boolean
}

/** Calls nodes over the network: in the native protocol, or in gRPC where that is not spoken. */
export class NodeConnector implements Connector {
  readonly #settings: ConnectorSettings
  readonly #owner: CallOwner
  /** What each connection has said when it was asked for its cluster with this connector's credential. */
  #asked: WeakMap<SharedConnection, Promise<KnownCluster | undefined>> | undefined

  constructor(settings: ConnectorSettings) {
    this.#settings = settings
    const { token, credentials } = settings
    this.#owner = { tokens: new TokenSource(token), credentials, calls: new Set() }
  }

  attach(address: string, { onFrame, onClosed }: LinkHandlers): Link {
    // A session that is attached at this address looks for another node there.
    for (const { method, connection } of this.#owner.calls)
      if (method === 'attach' && connection.destination.address === address) connection.retire()
    const connection = this.#connectionTo(address)
    return new OutgoingCall(this.#owner, connection, 'attach', {
      onResponse: (frame) => {
        if (frame.welcome !== undefined) connection.welcomedBy = identityOf(frame.welcome)
        onFrame(frame)
      },
      onEnd: (problem) => onClosed(problem ?? new UnreachableError('the node ended the stream')),
    }).begin()
  }

  call<M extends CallName & UnaryMethod>(
    address: string,
    method: M,
    request: RequestTo<M>,
    timeoutMs: number,
    expected?: KnownCluster,
  ): Promise<ResponseOf<M>> {
    return this.#callOn(() => this.#connectionTo(address), method, request, timeoutMs, expected)
  }

  /** @param connect may throw a `CredentialsError` */
  #callOn<M extends CallName & UnaryMethod>(
    connect: () => SharedConnection,
    method: M,
    request: RequestTo<M>,
    timeoutMs: number,
    expected?: KnownCluster,
  ): Promise<ResponseOf<M>> {
    return new Promise((resolve, reject) => {
      let response: ResponseOf<M> | undefined
      new OutgoingCall<M>(this.#owner, connect(), method, {
        check: this.#checkFor(expected),
        onResponse: (only) => {
          response = only
        },
        onEnd: (problem) => {
          if (problem === undefined && response !== undefined) resolve(response)
          else reject(problem ?? new UnreachableError('the node sent no response'))
        },
      }).begin(request, timeoutMs)
    })
  }

  watch(
    address: string,
    request: WatchRequest,
    signal: AbortSignal,
    expected?: KnownCluster,
  ): AsyncGenerator<WatchResponse, void, undefined> {
    return this.responses(address, 'watch', request, signal, expected)
  }

  /** A backup of one node in parts, as fast as they are asked for. Throws a `Problem`, also if no part comes for too long. */
  async *backup(address: string, expected?: KnownCluster): AsyncGenerator<BackupResponse, void, undefined> {
    const silence = new AbortController()
    const awaitPart = (): NodeJS.Timeout => setTimeout(() => silence.abort(), BACKUP_PART_MS_MAX)
    let timeout = awaitPart()
    try {
      for await (const part of this.responses(address, 'backup', {}, silence.signal, expected)) {
        // The time that a slow reader takes is not the node's.
        clearTimeout(timeout)
        yield part
        timeout = awaitPart()
      }
    } catch (error) {
      if (!silence.signal.aborted) throw error
      throw new UnreachableError(`no part of the backup came within ${BACKUP_PART_MS_MAX} ms`)
    } finally {
      clearTimeout(timeout)
    }
  }

  close(): void {
    for (const call of [...this.#owner.calls])
      if (call.method === 'attach') call.close()
      else call.fail(cancelled())
    KnownName.cancelUnusedLookups()
  }

  /** The node sends the next response while the reader has the one before it, and no more. Throws a `Problem`. */
  async *responses<M extends 'watch' | 'backup'>(
    address: string,
    method: M,
    request: RequestTo<M>,
    signal: AbortSignal,
    expected?: KnownCluster,
  ): AsyncGenerator<ResponseOf<M>, void, undefined> {
    signal.throwIfAborted()
    const arrived: ({ readonly response: ResponseOf<M> } | { readonly end: Problem | undefined })[] = []
    let wake = (): void => undefined
    const add = (item: (typeof arrived)[number]): void => {
      arrived.push(item)
      wake()
    }
    const call = new OutgoingCall<M>(this.#owner, this.#connectionTo(address), method, {
      check: this.#checkFor(expected),
      onResponse: (response) => add({ response }),
      onEnd: (end) => add({ end }),
    }).begin(request)
    const stop = (): void => call.fail(cancelled())
    signal.addEventListener('abort', stop)
    try {
      for (;;) {
        if (arrived.length === 0)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
        const item = arrived.shift()!
        if ('response' in item) {
          call.resume()
          yield item.response
        } else if (item.end === undefined) return
        else throw item.end
      }
    } finally {
      signal.removeEventListener('abort', stop)
      call.close()
    }
  }

  /** The connection has the newest certificates. It must be given a call at once. */
  #connectionTo(address: string): SharedConnection {
    const { connections, credentials, isGrpcForced } = this.#settings
    return connections.to({ address, credentials: credentials?.current(), isGrpcForced })
  }

  #checkFor(expected: KnownCluster | undefined): CallHandlers<CallName>['check'] {
    if (expected === undefined) return undefined
    return (connection) => {
      const { welcomedBy } = connection
      if (welcomedBy !== undefined && otherCluster(expected, welcomedBy) === undefined) return undefined
      return Promise.resolve(welcomedBy ?? this.#ask(connection)).then((found) => {
        const problem = otherCluster(expected, found)
        if (problem !== undefined) throw problem
      })
    }
  }

  /** Asks each connection once, unless that fails. */
  #ask(connection: SharedConnection): Promise<KnownCluster | undefined> {
    this.#asked ??= new WeakMap()
    const known = this.#asked.get(connection)
    if (known !== undefined) return known
    const asking = identityIn(this.#callOn(() => connection, 'getStatus', {}, CHECK_MS_MAX))
    this.#asked.set(connection, asking)
    asking.catch(() => this.#asked?.delete(connection))
    return asking
  }
}

function cancelled(): Problem {
  return new UnreachableError('this client has cancelled the call')
}
