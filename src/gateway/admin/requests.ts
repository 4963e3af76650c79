import type { IncomingMessage, ServerResponse } from 'node:http'
import { isIP } from 'node:net'
import { clientOf, connectionOfRequest, isEncrypted } from '../../platform/port/index.js'
import { copyIfSmallView } from '../../platform/small-views.js'
import { API_LIMITS } from '../../service/limits.js'
import type { HttpClient } from '../../service/server.js'

/** JSON takes about twice as much as protobuf. */
export const REQUEST_BYTES_MAX = 2 * API_LIMITS.unaryRequestBytesMax
export const REQUEST_MS_MAX = 10_000
/** One character beyond Latin-1 doubles the size of a whole string. */
const DECODED_BYTES_PER_BYTE = 2
/** A scheme, a host name and a port. To parse a longer one can take 70 ms. */
const SITE_LENGTH_MAX = 300
/** Of Node.js: 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** The sender of a request, as the service knows clients. */
export function httpClient(request: IncomingMessage, response: ServerResponse): HttpClient {
  const timeoutMs = Number(request.headers['connect-timeout-ms'])
  const remainingMs = timeoutMs > 0 ? timeoutMs : Number.POSITIVE_INFINITY
  const connection = connectionOfRequest(request)
  return {
    connection,
    onAuthenticated: (name) => connection.nameUser(name),
    origin: {
      address: request.socket.remoteAddress ?? '',
      owner: clientOf(request),
      authorization: request.headers.authorization,
    },
    remainingMs,
    onGone: (action) => {
      if (response.destroyed) return queueMicrotask(action)
      // gRPC libraries end a call at its deadline; here the client gets a response that says so.
      const timeout = remainingMs <= TIMER_MS_MAX ? setTimeout(action, remainingMs) : undefined
      response.once('close', () => {
        clearTimeout(timeout)
        if (!response.writableEnded) action()
      })
    },
  }
}

/**
 * Without TLS, a web site can have its name point to this node, and use it in the name of a visitor who can reach the node (DNS rebinding).
 * Browsers say from which site a request comes. `hostNames`: those of the nodes.
 */
export function isRebound(request: IncomingMessage, hostNames: ReadonlySet<string>): boolean {
  const { socket, headers } = request
  if (isEncrypted(request)) return false
  const isLocal = /^(::ffff:)?127\.|^::1$/.test(socket.remoteAddress ?? '')
  // Other programs than browsers send no origin, and may know the node by any name.
  const site = headers.origin ?? (isLocal ? `http://${headers.host}` : undefined)
  if (site === undefined) return false
  if (site.length > SITE_LENGTH_MAX || !URL.canParse(site)) return true
  const { hostname } = new URL(site)
  return (
    hostname !== 'localhost' && isIP(hostname.replace(/^\[(.*)\]$/, '$1')) === 0 && !hostNames.has(hostname)
  )
}

/**
 * The body of a request; undefined if it is too large, or takes too long. `count` is called with the memory that it takes as it grows, and
 * then with what its decoded text may take.
 */
export async function bodyOf(
  request: IncomingMessage,
  count: (moreBytes: number) => void,
): Promise<Buffer | undefined> {
  const timeout = setTimeout(() => request.destroy(), REQUEST_MS_MAX)
  // Otherwise the client would get no reply that says so.
  const body: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false })
  // One buffer, because the pieces may be single bytes. It grows with them: V8 collects garbage more often the more is allocated.
  let whole = Buffer.alloc(0)
  let bytes = 0
  try {
    for await (const piece of body) {
      const needed = bytes + piece.length
      if (needed > REQUEST_BYTES_MAX) return undefined
      if (needed > whole.length) {
        const length = Math.min(Math.max(needed, 2 * bytes), REQUEST_BYTES_MAX)
        count(length - whole.length)
        whole = Buffer.concat([whole], length)
      }
      bytes += piece.copy(whole, bytes)
    }
    count(bytes * DECODED_BYTES_PER_BYTE)
    return copyIfSmallView(whole.subarray(0, bytes))
  } catch {
    return undefined
  } finally {
    clearTimeout(timeout)
  }
}
