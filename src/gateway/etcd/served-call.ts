import type { EventEmitter } from 'node:events'
import type { ServerDuplexStream, ServerUnaryCall, ServerWritableStream, StatusObject } from '@grpc/grpc-js'
import type { LineLogger } from '../../platform/log/logger.js'
import { CALLER_LEFT, internalRefusal, RefusalError } from '../../protocol/refusal.js'
import type { GrpcConnection } from '../grpc/grpc-connection.js'
import { logLimit } from '../limit-log.js'
import { ConnectedCore } from './connected-core.js'
import { asEtcdError, ETCD_ERRORS, EtcdError } from './etcd-error.js'
import { admitStream } from './stream-room.js'
import type { ResponseStream } from './watch-stream.js'

export type EtcdGrpcCall = EventEmitter &
  Pick<ServerUnaryCall<unknown, Buffer>, 'getPeer' | 'getDeadline' | 'metadata' | 'cancelled'>

/**
 * The timeout of each call that a stream makes to the core. It is short, so that the client can try another
 * node before its lease expires.
 */
const STREAM_TIMEOUT_MS = 2_500
/** The memory charged for each streamed request in progress. */
const REQUEST_BYTES = 1024

/** A decoded request with its encoded length, which `IncompleteMessages` needs. */
export interface SizedRequest<Request> {
  readonly length: number
  readonly decoded: Request | EtcdError
}

interface StreamedRequests<Request> {
  /** The client is not read while this many requests are in progress. */
  readonly concurrency: number
  readonly areRenewals: boolean
  readonly handle: (request: Request) => Promise<void>
  /** Called after the last request has been handled. The call ends when it resolves. */
  readonly untilDone?: () => Promise<void>
}

/** One etcd call. It lasts until gRPC emits 'cancelled', which happens at the end of every call. */
export class ServedCall {
  readonly core: ConnectedCore
  readonly #connection: GrpcConnection
  readonly #call: EtcdGrpcCall
  readonly #logger: LineLogger
  #abort: AbortController | undefined
  /** True once the server has ended the call. */
  #hasEnded = false
  #isOver = false
  #heldBytes = 0

  constructor(connection: GrpcConnection, call: EtcdGrpcCall, isStream: boolean, logger: LineLogger) {
    this.#connection = connection
    this.#call = call
    this.#logger = logger
    const [shown = ''] = [...call.metadata.get('token'), ...call.metadata.get('authorization')]
    const deadlineMs = Number(call.getDeadline())
    const timeoutMs = (): number => (Number.isFinite(deadlineMs) ? Math.max(1, deadlineMs - Date.now()) : 0)
    const token = shown.toString().replace(/^Bearer +/i, '')
    this.core = new ConnectedCore(connection, {
      token,
      writeDeadlineMs: connection.writeDeadlines.get(call.metadata)!,
      timeoutMs: isStream ? () => STREAM_TIMEOUT_MS : timeoutMs,
      needsLeader: call.metadata.get('hasleader').includes('true'),
    })
    connection.accepted.retain()
    call.once('cancelled', () => this.#onOver())
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController()
    if (this.#isOver) this.#abort.abort(CALLER_LEFT)
    return this.#abort.signal
  }

  /** Charges bytes to the connection, until they are subtracted or the call is over. */
  hold(bytes: number): void {
    if (this.#isOver) return
    this.#heldBytes += bytes
    this.#connection.accepted.heldBytes += bytes
  }

  onEnd(): void {
    this.#hasEnded = true
  }

  /** Marks the call as ended, and returns the status that the caller must send. */
  statusOf(cause: unknown): Partial<StatusObject> {
    this.onEnd()
    if (cause instanceof RefusalError && (cause.code === 'BUSY' || cause.code === 'LIMIT'))
      logLimit(this.#logger, this.core.label, cause.message)
    const { status, message } = asEtcdError(cause) ?? asEtcdError(internalRefusal(this.#logger, cause))!
    // Replace lone surrogates: gRPC fails to encode them, which would crash the process.
    return { code: status, details: message.replace(/\p{Cs}/gu, '\ufffd') }
  }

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

  /** Handles a stream of requests. Reading stops while the connection is paused. */
  read<Request>(
    { concurrency, areRenewals, handle, untilDone }: StreamedRequests<Request>,
    { fail }: Pick<ResponseStream<never>, 'fail'>,
  ): void {
    const call = this.#call as ServerDuplexStream<SizedRequest<Request>, Buffer>
    const sendAway = (): void => fail(ETCD_ERRORS.timedOut)
    const admitted = admitStream(this.#connection.client, areRenewals, sendAway)
    if (admitted === undefined) return sendAway()
    let [inProgress, isPaced, isEnding] = [0, false, false]
    const end = async (): Promise<void> => {
      await untilDone?.()
      if (this.#hasEnded || this.#isOver) return
      this.onEnd()
      call.end()
    }
    const update = (): void => {
      if (call.readableEnded && inProgress === 0 && !isEnding) {
        isEnding = true
        void end()
      } else if (isPaced || inProgress >= concurrency) call.pause()
      else call.resume()
    }
    const count = (change: 1 | -1): void => {
      inProgress += change
      this.hold(change * REQUEST_BYTES)
      update()
    }
    call.on('data', ({ decoded: request }: SizedRequest<Request>) => {
      if (this.#hasEnded || this.#isOver) return
      if (request instanceof EtcdError) return fail(request)
      admitted.onRequest()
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
      admitted.leave()
    })
  }

  #onOver(): void {
    this.hold(-this.#heldBytes)
    this.#isOver = true
    this.#abort?.abort(CALLER_LEFT)
    this.#connection.accepted.release()
  }
}
