import type { ServerResponse } from 'node:http'
import type { HandlerRun } from './handler-run.js'
import { beforeCall } from './http-handler.js'
import { type ResponseHeaders, sendProblem, setHeaders } from './middleware.js'

export interface RecordedResponse {
  /** Undefined if the handler did not complete the response. It may still have done its work. */
  readonly status?: number
  /** Undefined if the content is too large to store. */
  readonly content?: RecordedContent
  /**
   * The digest of the request's uploaded files, or '' if it had none. Releases up to 0.9.0 did not store it.
   */
  readonly uploads?: string
}

interface RecordedContent {
  readonly headers: ResponseHeaders
  /** The body in base64. */
  readonly body: string
  readonly trailers?: ResponseHeaders | undefined
}

/** A stored result has 16 KiB. This leaves room for the status and the uploads' digest. */
const CONTENT_BYTES_MAX = 16_000
/**
 * Headers that apply to only one connection or moment. Cookies are left out because others may read a stored
 * result.
 */
const NOT_REPLAYED = new Set([
  'connection',
  'content-length',
  'date',
  'keep-alive',
  'set-cookie',
  'transfer-encoding',
])

/**
 * Resolves with what is written to the response from now on, even if the client has left. The result is empty
 * if `run` ends without a reply.
 */
export async function record(response: ServerResponse, run: HandlerRun): Promise<RecordedResponse> {
  const earlier = response.getHeaders()
  const chunks: Buffer[] = []
  let bytes = 0
  let isComplete = false
  let trailers: ResponseHeaders | undefined
  // The status and headers before outer middleware, such as compression, changes them. That middleware will
  // change the replay too.
  let head: { readonly status: number; readonly headers: ResponseHeaders } | undefined
  const add = (chunk: unknown, encoding: unknown): void => {
    // With HTTP/2, `end` passes its chunk on to `write`, which would record it twice.
    if (isComplete) return
    head ??= { status: response.statusCode, headers: response.getHeaders() }
    if (bytes > CONTENT_BYTES_MAX || (typeof chunk !== 'string' && !(chunk instanceof Uint8Array))) return
    const copy =
      typeof chunk === 'string' && typeof encoding === 'string'
        ? Buffer.from(chunk, encoding as BufferEncoding)
        : Buffer.from(chunk)
    bytes += copy.length
    chunks.push(copy.subarray(0, CONTENT_BYTES_MAX))
  }
  beforeCall(response, 'writeHead', (status, ...rest) => {
    head ??= { status: Number(status), headers: { ...response.getHeaders(), ...toHeaders(rest.at(-1)) } }
  })
  beforeCall(response, 'addTrailers', (added) => {
    trailers = toHeaders(added)
  })
  beforeCall(response, 'write', add)
  await new Promise<void>((resolve) => {
    beforeCall(response, 'end', (chunk, encoding) => {
      add(chunk, encoding)
      isComplete = true
      resolve()
    })
    void run.ended.then(resolve)
  })
  if (!isComplete) return {}
  const { status, headers } = head!
  const added = Object.entries(headers).filter(
    ([name, value]) => !NOT_REPLAYED.has(name) && !name.startsWith(':') && value !== earlier[name],
  )
  const content = {
    headers: Object.fromEntries(added),
    body: Buffer.concat(chunks).toString('base64'),
    trailers,
  }
  return Buffer.byteLength(JSON.stringify(content)) > CONTENT_BYTES_MAX ? { status } : { status, content }
}

/** @param recorded `done` if there was no room to store even the status */
export function replay(response: ServerResponse, recorded: RecordedResponse | 'done'): void {
  if (response.headersSent) return
  response.setHeader('idempotent-replayed', 'true')
  if (recorded === 'done')
    return sendProblem(
      response,
      410,
      'this request has completed, but its response could not be stored; do not repeat it',
    )
  const { status, content } = recorded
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
  const body = Buffer.from(content.body, 'base64')
  if (content.trailers === undefined) return void response.end(body)
  // Write the body separately, because HTTP/1.1 sends trailers only with chunked encoding.
  response.write(body)
  response.addTrailers(content.trailers)
  response.end()
}

/**
 * Normalizes the headers argument of `writeHead`: an object, a flat list of names and values, or a list of
 * pairs.
 */
function toHeaders(argument: unknown): ResponseHeaders {
  if (typeof argument !== 'object' || argument === null) return {}
  const entries = Array.isArray(argument) ? argument : Object.entries(argument)
  const list = Array.isArray(entries[0]) ? entries.flat() : entries
  const headers: Record<string, string[]> = {}
  for (let k = 0; k < list.length; k += 2) {
    const name = String(list[k]).toLowerCase()
    headers[name] = [headers[name] ?? [], list[k + 1]].flat()
  }
  return Object.fromEntries(
    Object.entries(headers).map(([name, all]) => [name, all.length === 1 ? all[0] : all]),
  )
}
