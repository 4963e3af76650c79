/**
 * Replies, and their encoding. Keys, values and arguments are bytes. In this folder, they are strings with one character
 * for each byte, which compare and hash without a copy.
 */

export type RespVersion = 2 | 3

export class RespStatus {
  constructor(readonly text: string) {}
}

/** Also thrown. It is not an `Error`, because clients cause these as often as they like, and a stack trace is costly. */
export class RespError {
  /**
   * @param text begins with a code. `ERR` is what a script sees, and a client gets `REFUSED` in its place.
   * @param limit describes the limit that has caused it, for the log
   */
  constructor(
    readonly text: string,
    readonly limit?: string,
  ) {}
}

/** A command that Redis would perform and Lockkeeper does not. No script can catch it and continue as if it had a lock. */
export class UnsupportedError extends RespError {}

/** Tells a library that a feature is absent. Only these errors reach a client as `ERR`, which libraries look for. */
export class ProbeError extends RespError {}

/** Several replies to one command that are not requested one by one: those of SUBSCRIBE. */
export class RespPushes {
  constructor(readonly messages: readonly (readonly RespReply[])[]) {}
}

/** The fencing token of a key that the same script or transaction takes. It is drawn when that commits. */
export class PendingToken {
  /** It stays null if the key is removed or replaced before. */
  value: number | null = null
}

/** In place of an array that does not exist, such as the replies of an EXEC that did nothing. */
export const NULL_ARRAY = Symbol('null array')
export const OK = new RespStatus('OK')

export type RespReply =
  | null
  | typeof NULL_ARRAY
  | number
  | bigint
  | string
  | RespStatus
  | RespError
  | RespPushes
  | PendingToken
  | readonly RespReply[]
  | Map<string, RespReply>

export function encodeReply(reply: RespReply, version: RespVersion): string {
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`
  if (typeof reply === 'number' || typeof reply === 'bigint') return `:${reply}\r\n`
  if (reply === null) return version === 3 ? '_\r\n' : '$-1\r\n'
  if (reply === NULL_ARRAY) return version === 3 ? '_\r\n' : '*-1\r\n'
  if (reply instanceof RespStatus) return `+${oneLine(reply.text)}\r\n`
  if (reply instanceof RespError) return `-${oneLine(sentText(reply))}\r\n`
  if (reply instanceof PendingToken) return encodeReply(reply.value, version)
  const list = (head: string, items: readonly RespReply[]): string =>
    `${head}\r\n${items.map((item) => encodeReply(item, version)).join('')}`
  if (reply instanceof RespPushes)
    return reply.messages.map((items) => list(`${version === 3 ? '>' : '*'}${items.length}`, items)).join('')
  if (reply instanceof Map)
    return list(version === 3 ? `%${reply.size}` : `*${2 * reply.size}`, [...reply].flat(1))
  return list(`*${reply.length}`, reply)
}

/** About the size of a reply to a command on keys, without encoding it. */
export function sizeOfReply(reply: RespReply): number {
  if (Array.isArray(reply)) return reply.reduce((sum: number, item) => sum + sizeOfReply(item), 4)
  if (reply instanceof RespStatus || reply instanceof RespError) return 4 + reply.text.length
  return typeof reply === 'string' ? 4 + reply.length : 4
}

/** phpredis returns `false` for `ERR`, which programs take for a lock that is taken, or ignore. It throws for our other codes. */
function sentText(error: RespError): string {
  return error instanceof ProbeError ? error.text : error.text.replace(/^ERR /, 'REFUSED ')
}

/** Errors quote what a client has sent. A line break in that would be read as a further reply. */
function oneLine(text: string): string {
  return text.replace(/[\r\n]/g, ' ')
}

/** The UTF-8 of a text. */
export function bytesOfText(text: string): string {
  return Buffer.from(text).toString('latin1')
}

/** What a client has sent, short enough for an error. */
export function quoted(bytes: string): string {
  return `'${bytes.slice(0, 128)}'`
}
