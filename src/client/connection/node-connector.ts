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

/**
 * The timeout for each part of a backup. It allows for the checkpoint that a node writes before the first
 * part.
 */
const BACKUP_PART_MS_MAX = 15_000
/**
 * The timeout for asking a node which cluster it belongs to. The calls that wait for the answer have their
 * own timeouts.
 */
const CHECK_MS_MAX = 5_000

export interface ConnectorSettings {
  readonly connections: Connections
  readonly credentials: ClientCredentials | undefined
  readonly token: BearerToken
  readonly isGrpcForced: boolean
}

export class NodeConnector implements Connector {
  readonly #settings: ConnectorSettings
  readonly #owner: CallOwner
  /** The cluster that each connection leads to, according to `GetStatus`. */
  #asked: WeakMap<SharedConnection, Promise<KnownCluster | undefined>> | undefined

  constructor(settings: ConnectorSettings) {
    this.#settings = settings
    const { token, credentials } = settings
    this.#owner = { tokens: new TokenSource(token), credentials, calls: new Set() }
  }

  attach(address: string, { onFrame, onClosed }: LinkHandlers): Link {
    // A second attach at the same address is looking for another node behind it, so force a new connection.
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

  /** Streams a backup from one node. Throws a `Problem` if the call fails or a part takes too long. */
  async *backup(address: string, expected?: KnownCluster): AsyncGenerator<BackupResponse, void, undefined> {
    const silence = new AbortController()
    const awaitPart = (): NodeJS.Timeout => setTimeout(() => silence.abort(), BACKUP_PART_MS_MAX)
    let timeout = awaitPart()
    try {
      for await (const part of this.responses(address, 'backup', {}, silence.signal, expected)) {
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

  /**
   * Yields the responses of a stream. The node sends at most one response ahead of the reader. Throws a
   * `Problem`.
   */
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

  /** Returns a connection with the newest certificates. The caller must begin a call on it at once. */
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

  /** Asks which cluster the connection leads to. The answer is cached, but a failure is not. */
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
