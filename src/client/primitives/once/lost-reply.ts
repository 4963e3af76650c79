/** The errors after which the deprecated `atMostOnce` does not repeat work. This list is closed: `strict` needs none. */
import { causesOf, isOurs } from '../../work/outcome.js'

/** Libraries share no class for these, so both match the names and codes of their errors. */
const INTERRUPTED = /timed?_?out|deadline_?exceeded|AbortError$|^(ABORT_ERR|ECONNABORTED|ERR_CANCELED)$/i
const DISCONNECTED =
  /^(ECONNRESET|EPIPE|UND_ERR_(SOCKET|RES_CONTENT_LENGTH_MISMATCH)|ERR_HTTP2_(STREAM|SESSION)_ERROR|HTTPParserError|HPE_\w+|StripeConnectionError)$/
/** gRPC's codes are plain numbers, and Stripe reports a reply that was cut short as any other error of its API. */
const MESSAGES =
  /^(1 CANCELLED|4 DEADLINE_EXCEEDED|13 INTERNAL: .*RST_STREAM|14 UNAVAILABLE: (?!No connection established|Name resolution failed)|Invalid JSON received from the Stripe API)/

/** Marks an error of our own command line whose work was interrupted. */
export const IS_INTERRUPTED: unique symbol = Symbol('lockkeeper.isInterrupted')

/** True if work was cancelled, timed out or disconnected, so that it may have missed the reply to a request. */
export function mayHaveLostReply(error: unknown): boolean {
  return causesOf(error).some((each) => {
    if (isOurs(each)) return false
    if (Object(each)[IS_INTERRUPTED] === true) return true
    const { name, code, type, message, constructor: kind } = Object(each)
    const names = [name, code, kind?.name]
    return (
      matches(INTERRUPTED, names) || matches(DISCONNECTED, [...names, type]) || matches(MESSAGES, [message])
    )
  })
}

function matches(pattern: RegExp, values: readonly unknown[]): boolean {
  return values.some((value) => typeof value === 'string' && pattern.test(value))
}
