import { RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { StaleTokenError } from '../fence.js'
import { FENCING_OPTIONS, FenceCheck, type FencingOptions, TOKEN_HEADER } from './fence-check.js'
import { HandlerRun } from './handler-run.js'

/** A request message of a gRPC call. */
export interface FencedMessage<Message> {
  /** The path of the method, such as `/shop.Stock/Set`. */
  readonly path: string
  readonly message: Message
}

export interface GrpcFencingOptions<Message> extends FencingOptions<FencedMessage<Message>> {
  /**
   * Gets the errors of `store` and `name` that are hidden from the client: all but a `StaleTokenError` or
   * `RefusedError`. `console.error` by default.
   */
  readonly onError?: (error: unknown) => void
}

interface InterceptedMethod {
  readonly path: string
  readonly requestStream: boolean
  readonly responseStream: boolean
}

interface InterceptedCall {
  sendStatus(status: { code: number; details: string }): void
}

const INVALID_ARGUMENT = 3
const FAILED_PRECONDITION = 9
const UNAVAILABLE = 14

/**
 * Returns a server interceptor that checks the `fencing-token` metadata for each request message. A message
 * also waits until the unary handlers with smaller tokens have replied. It does not wait for streams, because
 * a frozen holder's stream would never end.
 *
 * Ends the call with `INVALID_ARGUMENT` without a valid token, `FAILED_PRECONDITION` for a stale one, and
 * `UNAVAILABLE` after `waitMs` or if the store fails.
 *
 * @param grpc the module `@grpc/grpc-js` of your server
 */
export function fencingInterceptor<Message extends object, Call extends InterceptedCall, Intercepting>(
  grpc: { readonly ServerInterceptingCall: new (call: Call, responder: object) => Intercepting },
  options: GrpcFencingOptions<Message>,
): (method: InterceptedMethod, call: Call) => Intercepting {
  assertKnown(options, { ...FENCING_OPTIONS, onError: true })
  const check = new FenceCheck(options)
  const statusOf = (error: unknown) => {
    if (error instanceof StaleTokenError) return { code: FAILED_PRECONDITION, details: error.message }
    if (error instanceof RefusedError)
      return { code: error.code === 'INVALID' ? INVALID_ARGUMENT : UNAVAILABLE, details: error.message }
    const { onError = console.error } = options
    onError(error)
    return {
      code: UNAVAILABLE,
      details: "the fencing token could not be checked; try again, or see the server's log",
    }
  }
  return ({ path, requestStream, responseStream }, call) => {
    let header: unknown
    let run: HandlerRun | undefined
    const listener = {
      onReceiveMetadata(metadata: { get(key: string): unknown[] }, next: (metadata: unknown) => void): void {
        header = metadata.get(TOKEN_HEADER).join()
        next(metadata)
      },
      async onReceiveMessage(message: Message, next: (message: Message) => void): Promise<void> {
        // End the previous message's run. A unary call with two messages never reaches its handler, so no
        // reply would end it.
        run?.end()
        const current = new HandlerRun(check.limits.abandonMs)
        run = current
        try {
          await check.admit({ path, message }, message, header, current)
        } catch (error) {
          current.end()
          return call.sendStatus(statusOf(error))
        }
        if (requestStream || responseStream || current.isDisconnected) current.end()
        if (!current.isDisconnected) next(message)
      },
      onCancel: () => run?.disconnected(),
    }
    // Both a message and a status end the run, because a cancelled call sends no status, and a failed call
    // sends no message.
    const onReply = (reply: unknown, next: (reply: unknown) => void): void => {
      if (!responseStream) run?.end()
      next(reply)
    }
    const start = (next: (listener: object) => void): void => next(listener)
    return new grpc.ServerInterceptingCall(call, { start, sendMessage: onReply, sendStatus: onReply })
  }
}
