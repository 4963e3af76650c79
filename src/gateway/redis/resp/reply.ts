/**
 * Replies and their encoding. In the Redis adapter, keys, values and arguments are latin1 strings with one
 * character per byte, which compare and hash without a copy.
 */

export type RespVersion = 2 | 3

export class RespStatus {
  constructor(readonly text: string) {}
}

/**
 * An error reply, which is also thrown. It does not extend `Error`, because stack traces are costly and
 * clients can cause errors at will.
 */
export class RespError {
  /**
   * @param text begins with an error code. Clients receive `ERR` as `REFUSED`, except from a `ProbeError`.
   * @param limit describes the exceeded limit, for the log
   */
  constructor(
    readonly text: string,
    readonly limit?: string,
  ) {}
}

/**
 * Refuses a command that Redis supports and Lockkeeper does not. Scripts can't catch it, so they can't
 * continue as if they had a lock.
 */
export class UnsupportedError extends RespError {}

/**
 * Tells a library that a feature is absent. Only these errors reach a client as `ERR`, which libraries look
 * for.
 */
export class ProbeError extends RespError {}

/** Several push messages that answer one command, such as SUBSCRIBE. */
export class RespPushes {
  constructor(readonly messages: readonly (readonly RespReply[])[]) {}
}

/** The fencing token of a key that the running script or transaction takes. It is assigned at the commit. */
export class PendingToken {
  /** Stays null if the key is removed or replaced before the commit. */
  value: number | null = null
}

/** RESP's null array, such as the reply to an EXEC that did nothing. */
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

/** Estimates the size of a key command's reply, without encoding it. */
export function sizeOfReply(reply: RespReply): number {
  if (Array.isArray(reply)) return reply.reduce((sum: number, item) => sum + sizeOfReply(item), 4)
  if (reply instanceof RespStatus || reply instanceof RespError) return 4 + reply.text.length
  return typeof reply === 'string' ? 4 + reply.length : 4
}

/**
 * Replaces `ERR` with `REFUSED`, except in a `ProbeError`. phpredis throws for `REFUSED`, but returns `false`
 * for `ERR`, which programs ignore or mistake for a busy lock.
 */
function sentText(error: RespError): string {
  return error instanceof ProbeError ? error.text : error.text.replace(/^ERR /, 'REFUSED ')
}

/** Removes line breaks, because errors quote client input, and a break would start another reply. */
function oneLine(text: string): string {
  return text.replace(/[\r\n]/g, ' ')
}

/** Encodes a text as UTF-8, with one character per byte. */
export function bytesOfText(text: string): string {
  return Buffer.from(text).toString('latin1')
}

export function quoted(bytes: string): string {
  return `'${bytes.slice(0, 128)}'`
}
