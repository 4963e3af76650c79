import type { Duplex } from 'node:stream'
import type { WriteDeadlines } from '../admission/write-deadlines.js'
import { DataWriteError, NodeDownError } from './errors.js'
import { REDIS_LIMITS } from './limits.js'
import { CommandReader, type CommandWords } from './resp/command-reader.js'
import { encodeReply, RespError, type RespReply, type RespVersion } from './resp/reply.js'
import type { TimeSlice } from './time-slice.js'

const { pipelinedMax, pipelinedBytesMax } = REDIS_LIMITS
/** How long a client has to read its last replies and close. */
const LINGER_MS = 2_000
const NODE_IS_DOWN = new RespError(
  'TRYAGAIN the command was not done: this node cannot serve now; use another one',
)

/** A command whose reply is not available at once. */
export class PipelinedJob {
  /**
   * @param names the job runs after earlier commands on any of these names. If undefined, it runs alone:
   * after all earlier commands, and before the next is parsed.
   * @param run gets the deadline for its writes, and may reject with a `RespError`
   * @param errorCopies if above 0, an error is sent as an array of this many copies
   */
  constructor(
    readonly names: readonly string[] | undefined,
    readonly run: (deadlineMs: number) => RespReply | Promise<RespReply>,
    readonly errorCopies = 0,
  ) {}
}

export interface CommandHandler {
  readonly version: RespVersion
  readonly deadlines: WriteDeadlines
  /** True from WATCH or MULTI until the end of that transaction. */
  readonly isInTransaction: boolean
  /** May throw a `RespError`. */
  handle(words: CommandWords): RespReply | PipelinedJob
  /** Reports a change in the size of the replies that wait for earlier ones. */
  hold(bytes: number): void
  onLimit(limit: string): void
  onDataWrite(write: string): void
}

interface ReplyPlace {
  encoded: string | undefined
  readonly commandBytes: number
}

/**
 * Reads the commands of one connection, and writes their replies in the same order. Commands on different
 * keys overlap: clients such as ioredis send everything on one connection, and each write takes a round
 * through Raft.
 */
export class Pipeline {
  readonly #socket: Duplex
  readonly #handler: CommandHandler
  readonly #slice: TimeSlice
  readonly #onBug: (error: unknown) => void
  readonly #reader = new CommandReader()
  /** One entry for each command whose reply has not been written. */
  readonly #places: ReplyPlace[] = []
  #commandBytes = 0
  /** The newest job for each name. Jobs never reject. */
  readonly #newest = new Map<string, Promise<void>>()
  readonly #jobs = new Set<Promise<void>>()
  #isBlocked = false
  #isDue = false
  #hasInputEnded = false
  #isDraining = false
  #isEnding = false
  #isNodeDown = false

  constructor(socket: Duplex, handler: CommandHandler, slice: TimeSlice, onBug: (error: unknown) => void) {
    this.#socket = socket
    this.#handler = handler
    this.#slice = slice
    this.#onBug = onBug
    socket.allowHalfOpen = true
    socket.on('data', (piece: Buffer) => {
      if (this.#isEnding) return
      this.#reader.add(piece)
      this.#advance()
    })
    socket.on('end', () => {
      this.#hasInputEnded = true
      this.#advance()
    })
    socket.on('drain', () => this.#advanceSoon())
    socket.on('error', () => socket.destroy())
    socket.resume()
  }

  /** Ends the connection after the commands that have arrived, and after any open transaction. */
  drain(): void {
    this.#isDraining = true
    this.#advanceSoon()
  }

  /** Starts no further command, and closes the connection after the pending replies. */
  end(): void {
    this.#isEnding = true
    this.#advanceSoon()
  }

  /** Sends an unsolicited message after the pending replies. A slow consumer is disconnected. */
  push(message: RespReply): void {
    if (this.#isEnding || !this.#socket.writable) return
    const place: ReplyPlace = { encoded: undefined, commandBytes: 0 }
    this.#places.push(place)
    this.#fill(place, message)
    if (this.#socket.writableLength > pipelinedBytesMax) {
      this.#handler.onLimit(`a subscriber has more than ${pipelinedBytesMax} bytes of unread messages`)
      this.end()
    }
    this.#advanceSoon()
  }

  /** Defers `#advance`, so that one batch of replies from the core goes out in one write. */
  #advanceSoon(): void {
    if (this.#isDue) return
    this.#isDue = true
    setImmediate(() => {
      this.#isDue = false
      this.#advance()
    })
  }

  #advance(): void {
    const socket = this.#socket
    if (!socket.writable) return
    this.#write()
    let needsInput = false
    while (!needsInput && this.#mayStart()) needsInput = !this.#slice.spend(() => this.#startNext())
    const expectsNoMore = this.#hasInputEnded || (this.#isDraining && !this.#handler.isInTransaction)
    if (needsInput && expectsNoMore) this.#isEnding = true
    if (needsInput || this.#isEnding) socket.resume()
    else socket.pause()
    if (this.#places[0]?.encoded !== undefined || this.#slice.pause !== undefined) this.#advanceSoon()
    else if (this.#isEnding && this.#places.length === 0) this.#close()
  }

  #mayStart(): boolean {
    const hasRoom = this.#places.length < pipelinedMax && this.#commandBytes < pipelinedBytesMax
    const isHeldBack = this.#isBlocked || this.#socket.writableNeedDrain || this.#slice.pause !== undefined
    return hasRoom && !isHeldBack && !this.#isEnding
  }

  #startNext(): boolean {
    let words: CommandWords | undefined
    let outcome: RespReply | PipelinedJob
    try {
      words = this.#reader.next()
      if (words === undefined) return false
      outcome = this.#handler.handle(words)
    } catch (error) {
      outcome = this.#replyToFailure(error)
      if (words === undefined) this.#isEnding = true
    }
    const commandBytes = words?.reduce((sum, { length }) => sum + length, 0) ?? 0
    const place: ReplyPlace = { encoded: undefined, commandBytes }
    this.#places.push(place)
    this.#commandBytes += commandBytes
    if (outcome instanceof PipelinedJob) this.#schedule(outcome, place)
    else this.#fill(place, outcome)
    return true
  }

  #fill(place: ReplyPlace, reply: RespReply, errorCopies = 0): void {
    if (reply instanceof RespError && reply.limit !== undefined) this.#handler.onLimit(reply.limit)
    if (reply instanceof DataWriteError) this.#handler.onDataWrite(reply.write)
    const isCopied = reply instanceof RespError && errorCopies > 0
    place.encoded = encodeReply(
      isCopied ? new Array<RespReply>(errorCopies).fill(reply) : reply,
      this.#handler.version,
    )
    this.#handler.hold(place.encoded.length)
  }

  #schedule(planned: PipelinedJob, place: ReplyPlace): void {
    const { names = [], run } = planned
    const isAlone = planned.names === undefined
    const earlier = isAlone ? [...this.#jobs] : names.flatMap((name) => this.#newest.get(name) ?? [])
    const job: Promise<void> = this.#runAfter(earlier, run).then((reply) => {
      this.#fill(place, reply, planned.errorCopies)
      this.#jobs.delete(job)
      for (const name of names) if (this.#newest.get(name) === job) this.#newest.delete(name)
      if (isAlone) this.#isBlocked = false
      this.#advanceSoon()
    })
    this.#jobs.add(job)
    for (const name of names) this.#newest.set(name, job)
    this.#isBlocked = isAlone
  }

  async #runAfter(earlier: readonly Promise<void>[], run: PipelinedJob['run']): Promise<RespReply> {
    if (earlier.length > 0) await Promise.all(earlier)
    // Fail at once, or each queued command on the same key would wait for a leader in turn.
    if (this.#isNodeDown) return NODE_IS_DOWN
    const { deadlines } = this.#handler
    const deadlineMs = deadlines.next()
    try {
      return await run(deadlineMs)
    } catch (error) {
      return this.#replyToFailure(error)
    } finally {
      // After a missed deadline, end the connection: the commands behind this one may be just as old, and
      // must not get fresh deadlines.
      const hasOthers = this.#places.length > 1 || this.#socket.isPaused()
      if (hasOthers && deadlines.hasPassed(deadlineMs)) this.#sendAway()
    }
  }

  #sendAway(): void {
    this.#isNodeDown = true
    this.end()
  }

  #replyToFailure(error: unknown): RespError {
    if (error instanceof NodeDownError) this.#sendAway()
    if (error instanceof RespError) return error
    this.#onBug(error)
    return new RespError('UNKNOWN internal error in this node; see its log')
  }

  #write(): void {
    const waiting = this.#places.findIndex(({ encoded }) => encoded === undefined)
    const done = this.#places.splice(0, waiting < 0 ? this.#places.length : waiting)
    if (done.length === 0) return
    for (const { commandBytes } of done) this.#commandBytes -= commandBytes
    const replies = done.map(({ encoded }) => encoded).join('')
    this.#handler.hold(-replies.length)
    this.#socket.write(replies, 'latin1')
  }

  /**
   * Lingers, because destroying a socket with unread input resets the connection, and the client could lose
   * its replies.
   */
  #close(): void {
    const timer = setTimeout(() => this.#socket.destroy(), LINGER_MS).unref()
    this.#socket.once('close', () => clearTimeout(timer)).end()
  }
}
