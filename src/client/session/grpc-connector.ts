import {
  type CallOptions,
  type ClientDuplexStream,
  type ClientReadableStream,
  type ServiceError,
  type StatusObject,
  status,
} from '@grpc/grpc-js'
import { KnownName } from '../../platform/dns/known-names.js'
import type { ClientCredentials } from '../../platform/tls/credential-files.js'
import type { LockkeeperClient } from '../../protocol/grpc-client.js'
import {
  type AttachRequest,
  type AttachResponse,
  type BackupResponse,
  LockkeeperService,
  type WatchRequest,
  type WatchResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusedError, UnreachableError } from '../errors.js'
import type { Connector, LeaderCalls, Link, LinkHandlers, Problem, Reads } from '../ports.js'
import { type Channels, processChannels, type SharedChannel } from './channels.js'
import { explained } from './connection-problems.js'
import { toRefusalName } from './refusals.js'
import { TokenSource, tokenOfEnvironment } from './token-source.js'

/** A frozen node accepts a connection and never replies. A live one makes a checkpoint before the first part. */
const BACKUP_PART_MS_MAX = 15_000

/** gRPC ends its message with this when it has no note. */
const EMPTY_NOTE = /\.? Resolution note: *$/

const NOT_FOR_CLIENTS = "; use the node's address for clients, not that for peers"

const REFUSALS_OF_ONE_NODE = ['BUSY', 'NO_LEADER', 'STOPPING']

interface MethodDefinition<Request, Response> {
  readonly path: string
  readonly requestSerialize: (request: Request) => Buffer
  readonly responseDeserialize: (bytes: Buffer) => Response
}

interface UnaryCalls extends Reads, LeaderCalls {}

const METHODS: {
  [M in keyof UnaryCalls]: MethodDefinition<UnaryCalls[M]['request'], UnaryCalls[M]['response']>
} = LockkeeperService

const { attach: ATTACH, watch: WATCH, backup: BACKUP } = LockkeeperService

interface Cancellable {
  cancel(): void
}

/** Connects over gRPC. */
export class GrpcConnector implements Connector {
  readonly #channels: Channels
  readonly #credentials: ClientCredentials | undefined
  /** Of every call. */
  readonly #callOptions: Partial<CallOptions>
  /** What is open, and on which channel. */
  readonly #open = new Map<Cancellable, SharedChannel>()

  /** `tls` and `token`: see `ConnectOptions`. Throws a `CredentialsError`. */
  constructor(
    tls = process.env.LOCKKEEPER_TLS ?? '',
    token = tokenOfEnvironment(),
    channels = processChannels,
  ) {
    this.#channels = channels
    this.#credentials = tls === '' ? undefined : channels.credentialsIn(tls)
    this.#callOptions = token === '' ? {} : { interceptors: [new TokenSource(token).interceptor] }
  }

  attach(address: string, handlers: LinkHandlers): Link {
    // A session that is attached at this address looks for another node there.
    for (const [call, channel] of this.#open)
      channel.isRetired ||= call instanceof GrpcLink && channel.address === address
    const link: GrpcLink = this.#begin(
      address,
      (client) =>
        new GrpcLink(
          client.makeBidiStreamRequest(
            ATTACH.path,
            ATTACH.requestSerialize,
            ATTACH.responseDeserialize,
            this.#callOptions,
          ),
          handlers,
          this.#credentials,
          (problem) => this.#end(link, problem),
        ),
    )
    return link
  }

  call<M extends keyof UnaryCalls>(
    address: string,
    method: M,
    request: UnaryCalls[M]['request'],
    timeoutMs: number,
  ): Promise<UnaryCalls[M]['response']> {
    const { path, requestSerialize, responseDeserialize } = METHODS[method]
    return new Promise((resolve, reject) => {
      const options = { ...this.#callOptions, deadline: Date.now() + timeoutMs }
      const done = (error: ServiceError | null, response?: UnaryCalls[M]['response']): void => {
        const problem = error === null ? undefined : toProblem(error, this.#credentials)
        this.#end(call, problem)
        if (problem === undefined && response !== undefined) resolve(response)
        else reject(problem ?? new UnreachableError('the node sent no response'))
      }
      const call = this.#begin(address, (client) =>
        client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, done),
      )
    })
  }

  async *watch(
    address: string,
    request: WatchRequest,
    signal: AbortSignal,
  ): AsyncGenerator<WatchResponse, void, undefined> {
    signal.throwIfAborted()
    const call = this.#begin(address, (client) =>
      client.makeServerStreamRequest(
        WATCH.path,
        WATCH.requestSerialize,
        WATCH.responseDeserialize,
        request,
        this.#callOptions,
      ),
    )
    const stop = (): void => call.cancel()
    signal.addEventListener('abort', stop)
    try {
      yield* this.#parts<WatchResponse>(call)
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }

  /** A backup of one node in parts, as fast as they are asked for. Throws a `Problem`, also if no part comes for too long. */
  async *backup(address: string): AsyncGenerator<BackupResponse, void, undefined> {
    const call = this.#begin(address, (client) =>
      client.makeServerStreamRequest(
        BACKUP.path,
        BACKUP.requestSerialize,
        BACKUP.responseDeserialize,
        {},
        this.#callOptions,
      ),
    )
    const silent = new UnreachableError(`no part of the backup came within ${BACKUP_PART_MS_MAX} ms`)
    const awaitPart = (): NodeJS.Timeout => setTimeout(() => call.destroy(silent), BACKUP_PART_MS_MAX)
    let timeout = awaitPart()
    try {
      for await (const part of this.#parts<BackupResponse>(call)) {
        // The time that a slow reader takes is not the node's.
        clearTimeout(timeout)
        yield part
        timeout = awaitPart()
      }
    } finally {
      clearTimeout(timeout)
    }
  }

  /** The responses of a streaming call. Throws a `Problem`. */
  async *#parts<Part>(call: ClientReadableStream<Part>): AsyncGenerator<Part, void, undefined> {
    try {
      for await (const part of call as AsyncIterable<Part>) yield part
    } catch (error) {
      throw error instanceof UnreachableError ? error : toProblem(error as ServiceError, this.#credentials)
    } finally {
      call.cancel()
      this.#end(call)
    }
  }

  close(): void {
    for (const call of [...this.#open.keys()]) {
      call.cancel()
      this.#end(call)
    }
    KnownName.cancelUnusedLookups()
  }

  #begin<Call extends Cancellable>(address: string, begin: (client: LockkeeperClient) => Call): Call {
    const channel = this.#channels.use(address, this.#credentials)
    const call = begin(channel.client)
    this.#open.set(call, channel)
    return call
  }

  #end(call: Cancellable, problem?: Problem): void {
    const channel = this.#open.get(call)
    this.#open.delete(call)
    if (channel === undefined) return
    channel.isRetired ||= problem instanceof RefusedError && REFUSALS_OF_ONE_NODE.includes(problem.code)
    this.#channels.unuse(channel)
  }
}

class GrpcLink implements Link, Cancellable {
  readonly #stream: ClientDuplexStream<AttachRequest, AttachResponse>
  readonly #onEnd: (problem?: Problem) => void
  #open = true

  constructor(
    stream: ClientDuplexStream<AttachRequest, AttachResponse>,
    handlers: LinkHandlers,
    credentials: ClientCredentials | undefined,
    onEnd: (problem?: Problem) => void,
  ) {
    this.#stream = stream
    this.#onEnd = onEnd
    stream.on('data', (frame: AttachResponse) => {
      if (this.#open) handlers.onFrame(frame)
    })
    // The status always comes, after an error too, and has everything that the error has.
    stream.on('error', () => undefined)
    stream.on('status', (status: StatusObject) => {
      const problem = toProblem(status, credentials)
      if (this.#end(problem)) handlers.onClosed(problem)
    })
  }

  send(frame: AttachRequest): void {
    if (this.#open) this.#stream.write(frame)
  }

  close(): void {
    if (this.#end()) this.#stream.cancel()
  }

  cancel(): void {
    this.close()
  }

  #end(problem?: Problem): boolean {
    if (!this.#open) return false
    this.#open = false
    this.#onEnd(problem)
    return true
  }
}

function toProblem(
  { code, details, metadata }: StatusObject,
  credentials: ClientCredentials | undefined,
): Problem {
  const refusal = toRefusalName(metadata.get('lockkeeper-code')[0]?.toString())
  if (refusal !== undefined) return new RefusedError(refusal, details)
  if (code === status.OK) return new UnreachableError('the node ended the stream')
  const text = explained(details.replace(EMPTY_NOTE, ''), credentials)
  const hint = code === status.UNIMPLEMENTED ? NOT_FOR_CLIENTS : ''
  return new UnreachableError(`${status[code] ?? code}: ${text}${hint}`)
}
