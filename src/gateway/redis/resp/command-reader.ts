import { DATA_WRITES, isUnconditionalSet } from '../data-writes.js'
import { DataWriteError } from '../errors.js'
import { REDIS_LIMITS } from '../limits.js'
import { quoted, RespError } from './reply.js'

const { commandBytesMax, argumentsMax } = REDIS_LIMITS
const LF = 0x0a
const CR = 0x0d
const ARRAY = 0x2a
const BULK = 0x24
const TLS_HANDSHAKE = 0x16
/** The size limit for a length line or an inline command. */
const LINE_BYTES_MAX = 8 * 1024
const EMPTY = Buffer.alloc(0)

export type CommandWords = readonly [name: string, ...args: string[]]

/**
 * Splits the input of a connection into commands. They are flat arrays of strings in both versions of RESP.
 */
export class CommandReader {
  #buffer: Buffer = EMPTY
  #at = 0
  /**
   * Input that is not in the buffer yet. Pieces are joined only when enough has arrived, to avoid copying for
   * each one.
   */
  #pieces: Buffer[] = []
  #piecesBytes = 0
  #words: string[] = []
  #wordsLeft = 0
  /** The length that was announced for the next string, or -1. */
  #length = -1
  #commandBytes = 0

  add(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#piecesBytes += piece.length
  }

  /**
   * Returns undefined if the next command is incomplete. After it throws a `RespError`, no further input can
   * be trusted.
   */
  next(): CommandWords | undefined {
    while (this.#wordsLeft === 0) {
      const line = this.#line()
      if (line === undefined) return undefined
      if (line.charCodeAt(0) === ARRAY) this.#begin(line)
      else if (line.trim() !== '') return typedCommand(line)
    }
    for (; this.#wordsLeft > 0; this.#wordsLeft--) {
      const word = this.#word()
      if (word === undefined) return undefined
      this.#words.push(word)
    }
    return this.#words as unknown as CommandWords
  }

  #begin(line: string): void {
    if (!/^\*(-1|\d{1,10})$/.test(line)) throw protocolError('invalid multibulk length')
    this.#wordsLeft = Math.max(0, Number(line.slice(1)))
    if (this.#wordsLeft > argumentsMax) throw tooLarge(`${argumentsMax} arguments`)
    this.#words = []
    this.#commandBytes = 0
  }

  #word(): string | undefined {
    if (this.#length < 0) {
      const line = this.#line()
      if (line === undefined) return undefined
      if (line.charCodeAt(0) !== BULK) throw protocolError(`expected '$', got ${quoted(line.slice(0, 1))}`)
      if (!/^\$\d{1,10}$/.test(line)) throw protocolError('invalid bulk length')
      this.#length = Number(line.slice(1))
      this.#commandBytes += this.#length
      if (this.#commandBytes > commandBytesMax) throw tooLargeCommand(this.#words)
    }
    if (this.#buffer.length - this.#at + this.#piecesBytes < this.#length + 2) return undefined
    if (this.#buffer.length - this.#at < this.#length + 2) this.#join()
    const end = this.#at + this.#length
    if (this.#buffer[end] !== CR || this.#buffer[end + 1] !== LF)
      throw protocolError('a string is longer than its length')
    const word = this.#buffer.toString('latin1', this.#at, end)
    this.#at = end + 2
    this.#length = -1
    return word
  }

  #line(): string | undefined {
    let end = this.#buffer.indexOf(LF, this.#at)
    if (end < 0 && this.#piecesBytes > 0) {
      this.#join()
      end = this.#buffer.indexOf(LF)
    }
    const start = this.#at
    if (this.#buffer[start] === TLS_HANDSHAKE) throw protocolError('this port has no TLS; connect without it')
    if ((end < 0 ? this.#buffer.length : end) - start > LINE_BYTES_MAX)
      throw tooLarge(`${LINE_BYTES_MAX} bytes in one line`)
    if (end < 0) return undefined
    this.#at = end + 1
    return this.#buffer.toString('latin1', start, end > start && this.#buffer[end - 1] === CR ? end - 1 : end)
  }

  #join(): void {
    const isWhole = this.#at === this.#buffer.length && this.#pieces.length === 1
    this.#buffer = isWhole
      ? this.#pieces[0]!
      : Buffer.concat([this.#buffer.subarray(this.#at), ...this.#pieces])
    this.#at = 0
    this.#pieces = []
    this.#piecesBytes = 0
  }
}

/** Parses an inline command, as health checks and people send them. */
function typedCommand(line: string): CommandWords {
  // Reject HTTP: any web page can make a browser post to this port, and the body's lines would run as
  // commands.
  if (/ HTTP\/\d\.\d$|^host:/i.test(line))
    throw protocolError('this port speaks the Redis protocol, not HTTP')
  if (/["']/.test(line)) throw protocolError('quotes are not supported in inline commands; use redis-cli')
  const words = line.split(/[ \t]+/).filter((word) => word !== '')
  if (words.length > argumentsMax) throw tooLarge(`${argumentsMax} arguments`)
  return words as unknown as CommandWords
}

function protocolError(problem: string): RespError {
  return new RespError(`ERR Protocol error: ${problem}`)
}

/**
 * Returns the error for an oversized command. A script or a plain `SET` is logged as a data write, because no
 * lock's value is so large.
 */
function tooLargeCommand(words: readonly string[]): RespError {
  const refusal = tooLarge(`${commandBytesMax} bytes`)
  const name = words[0]?.toUpperCase() ?? ''
  const isWrite = DATA_WRITES.has(name) || isUnconditionalSet(words) || name === 'EVAL' || name === 'EVALSHA'
  return isWrite ? new DataWriteError(refusal, name) : refusal
}

function tooLarge(limit: string): RespError {
  const problem = `a command has more than ${limit}`
  return new RespError(
    `UNSUPPORTED ${problem}. This is Lockkeeper, which keeps locks and no other data`,
    problem,
  )
}
