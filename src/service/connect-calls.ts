import { status } from '@grpc/grpc-js'
import type { WorkQueue } from '../platform/work-queue.js'
import { Refusal } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { CALLER_LEFT, grpcStatus, RefusalError, toRefusal } from '../protocol/refusal.js'
import { inCallStep } from './call-step.js'
import {
  decodeRequest,
  encodeResponse,
  type MessageFormat,
  methodNamed,
  refusalToJson,
} from './message-codec.js'
import type { ApiServer, HttpClient } from './server.js'
import type { ServiceContext } from './service-context.js'

export interface HttpResponse {
  readonly status: number
  readonly contentType: string
  readonly body: string | Uint8Array
}

/** How the Connect protocol names the gRPC statuses that refusals have, and which HTTP status it gives them. */
const CONNECT_ERRORS: Readonly<Partial<Record<number, readonly [code: string, httpStatus: number]>>> = {
  [status.CANCELLED]: ['canceled', 499],
  [status.INVALID_ARGUMENT]: ['invalid_argument', 400],
  [status.NOT_FOUND]: ['not_found', 404],
  [status.PERMISSION_DENIED]: ['permission_denied', 403],
  [status.RESOURCE_EXHAUSTED]: ['resource_exhausted', 429],
  [status.FAILED_PRECONDITION]: ['failed_precondition', 400],
  [status.ABORTED]: ['aborted', 409],
  [status.UNIMPLEMENTED]: ['unimplemented', 501],
  [status.INTERNAL]: ['internal', 500],
  [status.UNAVAILABLE]: ['unavailable', 503],
  [status.UNAUTHENTICATED]: ['unauthenticated', 401],
}

type WorkQueues = Pick<ServiceContext, 'workQueue' | 'replyQueue' | 'readQueue'>

const SMALL_BYTES_MAX = 4 * 1024

const LATE = JSON.stringify({
  code: 'deadline_exceeded',
  message: 'the time of this call is over; send the same request again: a claim that waits keeps its place',
})

/** The unary calls of the contract over HTTP, as the [Connect protocol](https://connectrpc.com/docs/protocol) defines it. */
export class ConnectCalls {
  readonly #api: Pick<ApiServer, 'call'>
  readonly #queues: WorkQueues

  constructor(api: Pick<ApiServer, 'call'>, queues: WorkQueues) {
    this.#api = api
    this.#queues = queues
  }

  /** `name`: of the call, as in the contract: `Acquire`. Rejects only with unexpected errors. */
  async respond(
    name: string,
    format: MessageFormat,
    body: Buffer,
    client: HttpClient,
  ): Promise<HttpResponse> {
    try {
      const method = methodNamed(name)
      if (method === undefined)
        throw new RefusalError('UNSUPPORTED', `there is no unary call ${name}: see lockkeeper.proto`)
      const { workQueue, replyQueue } = this.#queues
      const decode = () => this.#convert(body, workQueue, client, () => decodeRequest(method, format, body))
      const response = await this.#api.call(method, decode, client)
      const encoded = await this.#convert(response, replyQueue, client, () =>
        encodeResponse(method, format, response),
      )
      return { status: 200, contentType: format, body: encoded }
    } catch (error) {
      if (error instanceof RefusalError) return errorResponse(error)
      throw error
    }
  }

  /** In a step that is measured, because JSON takes up to some 15 ms. Messages that are known to be small don't wait for large ones. */
  #convert<T>(message: Buffer, queueIfSmall: WorkQueue, client: HttpClient, convert: () => T): Promise<T> {
    const isSmall = message.length <= SMALL_BYTES_MAX
    return inCallStep(isSmall ? queueIfSmall : this.#queues.readQueue, client, convert)
  }
}

/** Errors are JSON in both formats. */
export function errorResponse(refusal: RefusalError): HttpResponse {
  const contentType = 'application/json'
  // If it has left, nobody reads this.
  if (refusal === CALLER_LEFT) return { status: 504, contentType, body: LATE }
  const [code, httpStatus] = CONNECT_ERRORS[grpcStatus(refusal.code)]!
  const value = Buffer.from(Refusal.encode(toRefusal(refusal)).finish())
  const detail = {
    type: 'lockkeeper.v1.Refusal',
    value: value.toString('base64').replace(/=+$/, ''),
    debug: refusalToJson(refusal),
  }
  const body = JSON.stringify({ code, message: refusal.message, details: [detail] })
  return { status: httpStatus, contentType, body }
}
