import type { EventEmitter } from 'node:events'
import type { ServerDuplexStream, ServerUnaryCall, ServerWritableStream, StatusObject } from '@grpc/grpc-js'
import type { LineLogger } from '../../platform/logger.js'
import { CALLER_LEFT, internalRefusal } from '../../protocol/refusal.js'
import type { GrpcConnection } from '../grpc/grpc-connection.js'
import { GATEWAY_LIMITS } from '../limits.js'
import { ConnectedCore } from './connected-core.js'
import { asEtcdError, ETCD_ERRORS, EtcdError } from './etcd-error.js'
import type { ResponseStream } from './watch-stream.js'

export type EtcdGrpcCall = EventEmitter &
  Pick<ServerUnaryCall<unknown, Buffer>, 'getPeer' | 'getDeadline' | 'metadata' | 'cancelled'>

/** For each call to the core that a stream makes. After that, the client looks for another node while its lease lasts. */
const STREAM_TIMEOUT_MS = 2_500
/** What a request of a stream costs while it is in progress. */
const REQUEST_BYTES = 1024

/** One call of gRPC, from its beginning until gRPC emits 'cancelled', which it does for whatever reason a call is over. */
export class ServedCall {
  readonly core: ConnectedCore
  readonly #connection: GrpcConnection
  readonly #call: EtcdGrpcCall
  readonly #logger: LineLogger
  #abort: AbortController | undefined
  /** The server has ended it. */
  #hasEnded = false
  #isOver = false
  #heldBytes = 0

  constructor(connection: GrpcConnection, call: EtcdGrpcCall, isStream: boolean, logger: LineLogger) {
    this.#connection = connection
    this.#call = call
    this.#logger = logger
    const [shown = ''] = [...call.metadata.get('token'), ...call.metadata.get('authorization')]
    const deadlineMs = Number(call.getDeadline())
    // A call that is cancelled may still have to remove its key.
    const timeoutMs = (): number =>
      this.#isOver || !Number.isFinite(deadlineMs) ? 0 : Math.max(1, deadlineMs - Date.now())
    const token = shown.toString().replace(/^Bearer +/i, '')
    this.core = new ConnectedCore(connection, token, isStream ? () => STREAM_TIMEOUT_MS : timeoutMs)
    connection.accepted.retain()
    call.once('cancelled', () => this.#onOver())
  }

  /** Aborted when the call is over. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController()
    if (this.#isOver) this.#abort.abort(CALLER_LEFT)
    return this.#abort.signal
  }

  /** Counts the bytes for the connection, until they are subtracted or the call is over. */
  hold(bytes: number): void {
    if (this.#isOver) return
    this.#heldBytes += bytes
    this.#connection.accepted.heldBytes += bytes
  }

  /** To be called when the server ends the call. */
  onEnd(): void {
    this.#hasEnded = true
  }

  /** Ends the call with what this returns. */
  statusOf(cause: unknown): Partial<StatusObject> {
    this.onEnd()
    const { status, message } = asEtcdError(cause) ?? asEtcdError(internalRefusal(this.#logger, cause))!
    // gRPC fails to encode half of a character, and the process would end.
    return { code: status, details: message.replace(/\p{Cs}/gu, '\ufffd') }
  }

  /** For a call with a stream of responses. */
  responses<Response>(encode: (response: Response) => Buffer): ResponseStream<Response> {
    const call = this.#call as ServerWritableStream<unknown, Buffer>
    const unwritten = new Set<() => void>()
    this.signal.addEventListener('abort', () => {
      for (const done of unwritten) done()
    })
    const send = (response: Response): Promise<void> =>
      new Promise((resolve) => {
        if (this.#hasEnded || this.#isOver) return resolve()
        const bytes = encode(response)
        const done = (): void => {
          unwritten.delete(done)
          this.hold(-bytes.length)
          resolve()
        }
        unwritten.add(done)
        this.hold(bytes.length)
        call.write(bytes, done)
      })
    const fail = (cause: unknown): void => {
      if (!this.#hasEnded && !this.#isOver) call.emit('error', this.statusOf(cause))
    }
    return { send, fail }
  }

  /**
   * For a call with a stream of requests. The client is not read while `concurrency` requests are in progress, or its
   * connection is paused. The stream counts among the calls of the gateway, because it takes memory while it is idle too.
   */
  read<Request>(
    concurrency: number,
    handle: (request: Request) => Promise<void>,
    { fail }: Pick<ResponseStream<never>, 'fail'>,
    endsWithRequests: boolean,
  ): void {
    const call = this.#call as ServerDuplexStream<Request | EtcdError, Buffer>
    const { relay, callCount } = this.#connection.client
    const isCrowded =
      relay.refusalOf('renewLease', callCount, GATEWAY_LIMITS.grpcCallsMax, true) !== undefined
    if (isCrowded) return fail(ETCD_ERRORS.timedOut)
    relay.calls++
    let [inProgress, isPaced] = [0, false]
    const update = (): void => {
      if (call.readableEnded && inProgress === 0 && endsWithRequests && !this.#hasEnded) {
        this.onEnd()
        call.end()
      } else if (isPaced || inProgress >= concurrency) call.pause()
      else call.resume()
    }
    const count = (change: 1 | -1): void => {
      inProgress += change
      this.hold(change * REQUEST_BYTES)
      update()
    }
    call.on('data', (request: Request | EtcdError) => {
      if (this.#hasEnded || this.#isOver) return
      if (request instanceof EtcdError) return fail(request)
      count(1)
      handle(request).then(() => count(-1), fail)
    })
    call.once('end', update)
    const setPaced = (isPaused: boolean) => (): void => {
      isPaced = isPaused
      update()
    }
    const stopPacing = this.#connection.pace({ pause: setPaced(true), resume: setPaced(false) })
    this.signal.addEventListener('abort', () => {
      stopPacing()
      relay.calls--
    })
  }

  #onOver(): void {
    this.hold(-this.#heldBytes)
    this.#isOver = true
    this.#abort?.abort(CALLER_LEFT)
    this.#connection.accepted.release()
  }
}
