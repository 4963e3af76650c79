import type { ServerResponse } from 'node:http'
import type { HandlerRun } from './handler-run.js'
import { beforeCall } from './http-handler.js'
import { type ResponseHeaders, sendProblem, setHeaders } from './middleware.js'

export interface RecordedResponse {
  /** Missing if the handler did not complete the response. It may have done its work all the same. */
  readonly status?: number
  /** Missing if it is too large to be stored. */
  readonly content?: RecordedContent
  /** The digest of the uploaded files of the request; '' if it had none. Releases up to 0.9.0 have not stored it. */
  readonly uploads?: string
}

interface RecordedContent {
  readonly headers: ResponseHeaders
  /** In base64. */
  readonly body: string
  readonly trailers?: ResponseHeaders | undefined
}

/** The 16 KiB of a stored result, less room for the status and the digest of the uploads. */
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

/** Resolves with what is written to the response from now on, also if its client is gone; or with nothing, if `run` ends without a reply. */
export async function record(response: ServerResponse, run: HandlerRun): Promise<RecordedResponse> {
  const earlier = response.getHeaders()
  const chunks: Buffer[] = []
  let bytes = 0
  let isComplete = false
  let trailers: ResponseHeaders | undefined
  // Taken before earlier middleware sees the response: if that compresses it, it also compresses the replay.
  let head: { readonly status: number; readonly headers: ResponseHeaders } | undefined
  const add = (chunk: unknown, encoding: unknown): void => {
    // With HTTP/2, `end` passes its chunk on to `write`.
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
  // HTTP/1.1 has trailers only after a body in chunks.
  response.write(body)
  response.addTrailers(content.trailers)
  response.end()
}

/** `writeHead` takes an object, or names and values in turn, or pairs of them. */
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
