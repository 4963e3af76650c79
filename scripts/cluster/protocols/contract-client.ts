import { randomKey } from '../../../src/platform/random.js'
import {
  LockkeeperService,
  type NumberedReply,
  type NumberedRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, ResponseOf } from '../../../src/protocol/methods.js'
import {
  CANCELLED,
  type CallLimits,
  DISCONNECTED,
  type GrantedLock,
  type WaitingClient,
} from './lock-client.js'

const SLOTS = 65_536
const NOTHING = Buffer.alloc(0)

/** A call of a gRPC service, as generated code describes it. */
export interface WireMethod<Request, Response = unknown> {
  readonly path: string
  readonly requestStream: boolean
  readonly responseStream: boolean
  readonly requestSerialize: (request: Request) => Buffer
  readonly requestDeserialize: (bytes: Buffer) => Request
  readonly responseDeserialize: (bytes: Buffer) => Response
}

export interface WireListener<Response> {
  readonly onResponse: (response: Response) => void
  /** Called once; without a failure if the call has succeeded. */
  readonly onEnd: (failure?: unknown) => void
}

export interface WireCall<Request> {
  /** Resolves when the connection has taken this further request of a stream. */
  readonly send?: (request: Request) => Promise<unknown>
  readonly cancel: () => void
}

/** One connection, over which calls travel in one protocol. */
export interface Wire {
  open<Request, Response>(
    method: WireMethod<Request, Response>,
    request: Request,
    listener: WireListener<Response>,
    timeoutMs: number | undefined,
  ): WireCall<Request>
  close(): void
}

/** A request with default values in the other fields. */
export function complete<Request>(method: WireMethod<Request>, fields: Partial<Request>): Request {
  return { ...method.requestDeserialize(NOTHING), ...fields }
}

/** Resolves with the last response of a call. */
export function callOver<Request, Response>(
  wire: Wire,
  method: WireMethod<Request, Response>,
  fields: Partial<Request>,
  { onBegun, timeoutMs }: CallLimits = {},
  onEach?: (response: Response) => void,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    let last: Response
    const listener: WireListener<Response> = {
      onResponse: (response) => {
        last = response
        onEach?.(response)
      },
      onEnd: (failure) => (failure === undefined ? resolve(last) : reject(failure)),
    }
    const call = wire.open(method, complete(method, fields), listener, timeoutMs)
    onBegun?.(() => {
      reject(CANCELLED)
      call.cancel()
    })
  })
}

/** Calls `make` when its result is first needed, and again only if that has failed. */
export function remembered<Result>(make: () => Promise<Result>): () => Promise<Result> {
  let result: Promise<Result> | undefined
  return () => {
    result ??= make().catch((failure: unknown) => {
      result = undefined
      throw failure
    })
    return result
  }
}

/** A session with an `Attach` stream of its own. */
export interface StreamedSession {
  /** Resolves when the connection has taken the frame, and does not wait for replies. Rejects if the stream has ended. */
  send(requests: NumberedRequest[]): Promise<unknown>
}

/** A client of lockkeeper.proto. Its unary calls share one session. */
export class ContractClient implements WaitingClient {
  readonly #wire: Wire
  readonly #ttlMs: number
  readonly #session = remembered(() => this.call('openSession', { ttlMs: this.#ttlMs }))
  #requests = 0

  constructor(wire: Wire, ttlMs: number) {
    this.#ttlMs = ttlMs
    this.#wire = wire
  }

  call<M extends keyof typeof LockkeeperService>(
    name: M,
    fields: Partial<RequestTo<M>>,
    limits?: CallLimits,
    onEach?: (response: ResponseOf<M>) => void,
  ): Promise<ResponseOf<M>> {
    const method = LockkeeperService[name] as unknown as WireMethod<RequestTo<M>, ResponseOf<M>>
    return callOver(this.#wire, method, fields, limits, onEach)
  }

  take(name: string, data = ''): Promise<GrantedLock> {
    return this.#acquire({ names: [name], data, ifAvailable: true })
  }

  wait(name: string, limits?: CallLimits): Promise<GrantedLock> {
    return this.#acquire({ names: [name] }, limits)
  }

  read(prefix: string): Promise<unknown> {
    return this.call('listNames', { prefix })
  }

  watch(name: string, onResponse: () => void, limits?: CallLimits): Promise<unknown> {
    return this.call('watch', { name }, limits, onResponse)
  }

  /** Opens a further session. */
  attach(onReply: (reply: NumberedReply) => void): Promise<StreamedSession> {
    const hello = { session: { id: 0, key: randomKey() }, ttlMs: this.#ttlMs, label: '', clusterId: '' }
    return new Promise((resolve, reject) => {
      let ending: unknown
      let interrupt = (_: unknown): void => undefined
      const send = (requests: NumberedRequest[]): Promise<unknown> =>
        new Promise((onSent, onFailed) => {
          if (ending !== undefined) throw ending
          interrupt = onFailed
          void call.send!({ hello: undefined, requests }).then(onSent)
        })
      const listener: WireListener<ResponseOf<'attach'>> = {
        onResponse: ({ welcome, replies }) => {
          if (welcome !== undefined) resolve({ send })
          for (const reply of replies) onReply(reply)
        },
        onEnd: (failure = DISCONNECTED) => {
          ending = failure
          reject(failure)
          interrupt(failure)
        },
      }
      const call = this.#wire.open(LockkeeperService.attach, { hello, requests: [] }, listener, undefined)
    })
  }

  close(): void {
    this.#wire.close()
  }

  async #acquire(fields: Partial<RequestTo<'acquire'>>, limits?: CallLimits): Promise<GrantedLock> {
    const { session } = await this.#session()
    const numbers = () => ({ session, slot: ++this.#requests % SLOTS, seq: this.#requests })
    const { token } = await this.call('acquire', { ...fields, ...numbers() }, limits)
    return {
      extend: () => this.call('keepAlive', { session }),
      release: () => this.call('release', { ...numbers(), token }),
    }
  }
}
