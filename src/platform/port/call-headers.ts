import type { IncomingHttpHeaders } from 'node:http2'

/** What a port needs to know of the headers of a call. */
export interface CallHeaders {
  /** The few that gRPC needs. */
  readonly forGrpc: IncomingHttpHeaders
  /** Of all headers. Node.js keeps some of them with the stream. */
  readonly bytes: number
  /** As a time of the wall clock; infinite if the client set none. */
  readonly deadlineMs: number
  /** If defined, the headers are invalid for this reason. */
  readonly error: string | undefined
}

/** The format that the gRPC protocol over HTTP/2 defines. */
const TIMEOUT = /^(\d{1,8})([HMSmun])$/
const MS = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 } as const
/** The longest timer of Node.js. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1
const TIMEOUT_SHOWN_MAX = 20
/** Longer than that of any method. gRPC repeats an unknown one in its reply. */
const PATH_LENGTH_MAX = 200
const GRPC = 'application/grpc'
/** As RFC 6750 defines it. gRPC would write the value of an invalid header to stderr. */
const BEARER = /^Bearer [\w.~+/-]+=*$/i

/**
 * Services of a node read no header but the token of the client, so gRPC gets only this one and those that it needs
 * itself, with values that are known to be valid. It would make thousands of objects of a header such as '-bin: ,,,,',
 * keep them until the call ends, and write a line to stderr for each invalid value. Nor does it get the timeout: it
 * would set a timer of its own, and so end all calls with the same deadline in one turn of the event loop.
 */
export function readHeaders(headers: IncomingHttpHeaders, namesAndValues: readonly string[]): CallHeaders {
  const { ':path': path, 'content-type': type, 'grpc-timeout': timeout, authorization } = headers
  const forGrpc: IncomingHttpHeaders = { ':path': path?.slice(0, PATH_LENGTH_MAX) }
  if (type?.startsWith(GRPC)) forGrpc['content-type'] = GRPC
  if (authorization !== undefined)
    forGrpc.authorization = BEARER.test(authorization) ? authorization : 'invalid'
  const timeoutMs = timeout === undefined ? Number.POSITIVE_INFINITY : parseTimeout(String(timeout))
  const error = timeoutMs === undefined ? invalidTimeout(String(timeout)) : undefined
  const deadlineMs = Date.now() + (timeoutMs ?? Number.POSITIVE_INFINITY)
  return { forGrpc, bytes: bytesOf(namesAndValues), deadlineMs, error }
}

/** Returns ms, or undefined if the timeout is invalid. */
function parseTimeout(timeout: string): number | undefined {
  const [, count, unit] = TIMEOUT.exec(timeout) ?? []
  if (count === undefined) return undefined
  return Math.min(Math.ceil(Number(count) * MS[unit as keyof typeof MS]), TIMEOUT_MS_MAX)
}

function invalidTimeout(timeout: string): string {
  const shown = timeout.slice(0, TIMEOUT_SHOWN_MAX)
  return `invalid grpc-timeout "${shown}": write up to 8 digits and a unit, as in 500m`
}

/** A name that is repeated counts each time, because HTTP/2 makes a string of it each time. */
function bytesOf(namesAndValues: readonly string[]): number {
  return namesAndValues.reduce((bytes, { length }) => bytes + length, 0)
}
