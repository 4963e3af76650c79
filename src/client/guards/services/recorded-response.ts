import type { ServerResponse } from 'node:http'
import { beforeCall, handlerRunOf, type ResponseHeaders, sendProblem, setHeaders } from './middleware.js'

export interface RecordedResponse {
  /** Missing if the handler did not complete the response. It may have done its work all the same. */
  readonly status?: number
  /** The body is in base64. Missing if it is too large to be stored. */
  readonly content?: { readonly headers: ResponseHeaders; readonly body: string }
}

/** The 16 KiB of a stored result, less room for the status. */
const CONTENT_BYTES_MAX = 16_000
/** These belong to one connection or moment. Cookies are credentials, and others may read a stored result. */
const NOT_REPLAYED = new Set([
  'connection',
  'content-length',
  'date',
  'keep-alive',
  'set-cookie',
  'transfer-encoding',
])

/** Resolves with what is written to the response from now on, also if its client is gone. */
export async function record(response: ServerResponse, abandonMs: number): Promise<RecordedResponse> {
  const earlier = response.getHeaders()
  const chunks: Buffer[] = []
  let bytes = 0
  let isComplete = false
  // Taken before earlier middleware sees the response: if that compresses it, it also compresses the replay.
  let head: ResponseHeaders | undefined
  const add = (chunk: unknown, encoding: unknown): void => {
    head ??= response.getHeaders()
    if (bytes > CONTENT_BYTES_MAX || (typeof chunk !== 'string' && !(chunk instanceof Uint8Array))) return
    const copy =
      typeof chunk === 'string' && typeof encoding === 'string'
        ? Buffer.from(chunk, encoding as BufferEncoding)
        : Buffer.from(chunk)
    bytes += copy.length
    chunks.push(copy.subarray(0, CONTENT_BYTES_MAX))
  }
  beforeCall(response, 'writeHead', (...args) => {
    head ??= { ...response.getHeaders(), ...toHeaders(args.at(-1)) }
  })
  beforeCall(response, 'write', add)
  beforeCall(response, 'end', (chunk, encoding) => {
    if (!isComplete) add(chunk, encoding)
    isComplete = true
  })
  await handlerRunOf(response, abandonMs).ended
  if (!isComplete) return {}
  const added = Object.entries(head!).filter(
    ([name, value]) => !NOT_REPLAYED.has(name) && value !== earlier[name],
  )
  const content = { headers: Object.fromEntries(added), body: Buffer.concat(chunks).toString('base64') }
  const status = response.statusCode
  return Buffer.byteLength(JSON.stringify(content)) > CONTENT_BYTES_MAX ? { status } : { status, content }
}

export function replay(response: ServerResponse, { status, content }: RecordedResponse): void {
  if (response.headersSent) return
  response.setHeader('idempotent-replayed', 'true')
  if (status === undefined)
    return sendProblem(
      response,
      410,
      'this request was started, but its outcome is unknown; check whether it took effect before you use a new key',
    )
  if (content === undefined)
    return sendProblem(
      response,
      410,
      `this request has completed with status ${status}, but its response was too large to store; do not repeat it`,
    )
  setHeaders(response, content.headers)
  response.statusCode = status
  response.end(Buffer.from(content.body, 'base64'))
}

/** `writeHead` takes an object, or names and values in turn. */
function toHeaders(argument: unknown): ResponseHeaders {
  if (typeof argument !== 'object' || argument === null) return {}
  const list = Array.isArray(argument) ? argument : Object.entries(argument).flat()
  const headers: Record<string, string[]> = {}
  for (let k = 0; k < list.length; k += 2) {
    const name = String(list[k]).toLowerCase()
    headers[name] = [headers[name] ?? [], list[k + 1]].flat()
  }
  return Object.fromEntries(
    Object.entries(headers).map(([name, all]) => [name, all.length === 1 ? all[0] : all]),
  )
}
