import { OLD_CLIENT } from '../../cluster/format-0/wire.js'
import type { ClaimId, Notice, Refused } from '../../machine/commands/command.js'
import { validateCommand } from '../../machine/commands/validate.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import type {
  NumberedRequest,
  SessionCredentials,
  Topology,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { OperationResult } from '../../protocol/operations.js'
import { codeOf, internalRefusal, RefusalError, toRefusal } from '../../protocol/refusal.js'
import type { ClientIdentity } from '../access/client-identity.js'
import { boundKey } from '../access/session-key.js'
import type { NodeBuffer } from '../admission/buffered-bytes.js'
import { API_LIMITS } from '../admission/limits.js'
import type { RequestRates } from '../admission/request-rates.js'
import { submit, tooManyInProgress } from '../admission/submit.js'
import { malformedRefusal } from '../messages/malformed.js'
import { type FinalReply, toClaimNotice, toCommand, toResult } from '../messages/operations.js'
import { PendingRequest, type RequestSource } from '../requests/pending-request.js'
import type { ServiceContext } from '../service-context.js'
import { ClientFrames, type FramePart } from './client-frames.js'
import type { ClientStream } from './client-stream.js'
import { sessionEndedFrame } from './outgoing.js'
import type { SessionStreams, WelcomedStream } from './session-streams.js'
import { type GreetedStream, StreamHello } from './stream-hello.js'
import { StreamRequests } from './stream-requests.js'
import { type SendingStream, StreamSender } from './stream-sender.js'

/** Shared by all streams of a node. */
export interface StreamParts {
  readonly service: ServiceContext
  readonly topology: () => Topology
  readonly sessionStreams: SessionStreams
  readonly rates: RequestRates
  /** Replies that have not been sent. */
  readonly outgoing: NodeBuffer
  /** Why the node has no room for the stream of a new session; undefined if it has. */
  readonly openingRefusal: () => RefusalError | undefined
  /** The stream receives nothing more. */
  readonly onOver: (stream: AttachedStream) => void
}

/** Renewals of one stream without a reply. They overtake the requests of all other clients, and a session needs only one at a time. */
const RENEWALS_IN_PROGRESS_MAX = 8
/** The numbers of this many permits take as much memory as the rest of a reply. */
const SMALL_GRANT_PERMITS_MAX = 16
/** One step takes requests until they have this many bytes. Each counts as at least a sixteenth of that. */
const STEP_BYTES = 1_024
const REQUEST_BYTES_MIN = STEP_BYTES / 16
/** A hello, or the end of a frame, which may follow a thousand unknown fields. */
const OTHER_PART_BYTES = STEP_BYTES / 4
const LEAVES_PER_STEP = 64

/**
 * The Attach stream of one client: a hello, then requests and their replies, each by its slot and seq, in any order. Requests are processed in
 * slices, and no faster than the log takes them and the replies are read.
 */
export class AttachedStream implements RequestSource, GreetedStream, SendingStream, WelcomedStream {
  readonly #parts: StreamParts
  readonly #context: ServiceContext
  readonly #client: ClientStream
  readonly #frames = new ClientFrames()
  readonly #pending = new StreamRequests()
  readonly #sender: StreamSender
  /** Until the welcome. */
  #hello: StreamHello | undefined
  /** From the welcome on. */
  #session: SessionCredentials | undefined
  #processing: QueuedWork | undefined
  #repeatingLosses: QueuedWork | undefined
  /** No more requests are processed, and those in progress get no reply. */
  #isClosing = false
  /** Its timer and received frames are released. That is later than `isClosing` only after `halt`. */
  #hasStoppedReceiving = false

  constructor(parts: StreamParts, client: ClientStream) {
    this.#parts = parts
    this.#context = parts.service
    this.#client = client
    this.#sender = new StreamSender(parts.service, parts.outgoing, client, this)
    this.#hello = new StreamHello(parts.service, client, this)
  }

  get principal(): ClientIdentity {
    return this.#client.principal
  }

  get isGone(): boolean {
    return this.#isClosing
  }

  /** A frame of the client. A renewal in it does not wait for the requests before it. */
  receive(frame: Uint8Array): void {
    if (this.#isClosing) return
    const renewal = this.#frames.push(frame, this.#session !== undefined && this.#mayRenew())
    if (renewal !== undefined) this.#refuseOnError(() => this.#submit(renewal, this.#session!))
    this.#client.hold(this.#frames.bytes)
    this.#processSoon()
  }

  /** The client has left, or can't be reached. Its session stays open until its TTL has passed. */
  onClosed(): void {
    this.#stopReceiving()
    this.#sender.discard()
  }

  /** From now on it does nothing for its client. The stream must be ended later: that takes too long for thousands of streams at once. */
  halt(): void {
    this.#isClosing = true
    this.#hello?.leave()
  }

  /** Ends the stream with a refusal, after the replies that wait to be sent. */
  refuse(refusal: RefusalError): void {
    if (this.#hasStoppedReceiving) return
    // Audit only failed attaches. A token that expires later is not one.
    if (this.#session === undefined) this.#client.audit?.('attach', {})(refusal.code)
    this.#stopReceiving()
    this.#sender.endAfterReplies({ refusal })
  }

  /** An encoded frame. Before the welcome it has no effect: that has a topology of its own. */
  sendTopology(topology: Uint8Array): void {
    if (this.#session === undefined || this.#isClosing) return
    this.#sender.outgoing.topology(topology)
    this.#sender.sendSoon()
  }

  // ---- called by its hello, its sender, its session and its requests

  get openingRefusal(): RefusalError | undefined {
    return this.#parts.openingRefusal()
  }

  onWelcomed(session: SessionCredentials, ttlMs: number): void {
    const { clusterId, nodeId } = this.#context
    this.#session = { id: session.id, key: boundKey(session.key, this.#client.principal.name) }
    this.#hello?.cancelTimeout()
    this.#hello = undefined
    // Not while the entry is applied, which may have a thousand hellos. This step comes before the one that sends the welcome.
    if (this.#losses().length > 0)
      this.#repeatingLosses = this.#schedule(() => {
        for (const loss of this.#losses()) this.onNotice(loss)
      })
    this.#parts.sessionStreams.add(session.id, this)
    this.#sender.outgoing.welcome({ session, ttlMs, clusterId, nodeId, topology: this.#parts.topology() })
    this.#sender.sendSoon()
  }

  onRead(): void {
    this.#processSoon()
  }

  cutOff(when: string, bytes = this.#sender.buffer.bytes): void {
    const unread = `the client left ${bytes} bytes unread ${when}`
    this.#stopReceiving()
    this.#sender.endNow(new RefusalError('BUSY', `${unread}; read faster, or request less at once`))
  }

  onNotice(notice: Notice): void {
    if (this.#isClosing) return
    if (!this.#sender.outgoing.hasRoomForNotice) return this.#cutOffSoon('while more notices came')
    this.#sender.outgoing.notice(toClaimNotice(notice))
    this.#sender.sendSoon()
  }

  /** What was decided before the session ended is sent first. */
  onSessionEnded(reason: 'expired' | 'closed'): void {
    if (this.#isClosing) return
    this.#stopReceiving()
    this.#sender.endAfterReplies({ frame: sessionEndedFrame(reason) })
  }

  onQueued(request: PendingRequest, claim: ClaimId): void {
    this.#pending.onQueued(request, claim)
    this.#processSoon()
  }

  onReply(request: PendingRequest, reply: FinalReply): void {
    this.#pending.remove(request)
    this.#reply(request, this.#resultOf(request, reply))
    if (reply.kind === 'granted') this.#repeatLosses(reply.token)
    this.#processSoon()
  }

  /**
   * Connections take turns, and then their streams: a client gets no more time by opening more streams. Each step must be cancelled
   * when the stream closes, because closed streams count towards no limit.
   */
  #schedule(step: () => void, queue = this.#context.replyQueue): QueuedWork {
    return queue.add(this.#client.connection, () => {
      step()
      return false
    })
  }

  #processSoon(): void {
    if (this.#processing !== undefined || this.#frames.isEmpty || !this.#mayProcess()) return
    const { workQueue, replyQueue } = this.#context
    this.#processing = this.#schedule(
      () => this.#processSome(),
      this.#hello?.hasCome === false ? replyQueue : workQueue,
    )
  }

  /** A client that does not read its replies gets no more of them. */
  #mayProcess(): boolean {
    if (this.#isClosing || !this.#mayRenew() || this.#sender.buffer.isFull) return false
    // Only a reply wakes a paused stream. Without a request in progress none would come: other calls may have made the backlog.
    return this.#pending.inProgress === 0 || !this.#isBacklogged() || this.#client.isCrowded
  }

  /**
   * Whether the session has its share of the commands that wait for the log. Its further requests then wait as frames. If
   * too many do, they are refused instead: the connection must still be read, because it also carries renewals.
   */
  #isBacklogged(): boolean {
    return this.#context.proposals.isBacklogged(this.#session!.id)
  }

  #mayRenew(): boolean {
    return this.#pending.renewals < RENEWALS_IN_PROGRESS_MAX
  }

  #processSome(): void {
    this.#refuseOnError(() => {
      for (let bytes = 0; bytes < STEP_BYTES && this.#mayProcess(); ) {
        const part = this.#frames.next()
        if (part === undefined) break
        this.#processPart(part)
        bytes += part.kind === 'request' ? Math.max(REQUEST_BYTES_MIN, part.bytes) : OTHER_PART_BYTES
      }
    })
    this.#client.hold(this.#frames.bytes)
    this.#processing = undefined
    this.#processSoon()
  }

  /** An unexpected error ends this stream, and not the node. */
  #refuseOnError(action: () => void): void {
    try {
      action()
    } catch (error) {
      this.refuse(internalRefusal(this.#context.logger, error))
    }
  }

  #processPart(part: FramePart): void {
    if (part.kind === 'unreadable') this.refuse(malformedRefusal())
    else if (part.kind === 'oldHello') this.refuse(new RefusalError('UNSUPPORTED', OLD_CLIENT))
    else if (this.#hello !== undefined) this.#hello.process(part)
    else if (part.kind === 'request') this.#submit(part.request, this.#session!)
  }

  #submit({ slot, seq, operation }: NumberedRequest, { id: session, key }: SessionCredentials): void {
    const endAudit = operation && this.#client.audit?.(operation.$case, operation.value)
    const { attachments } = this.#context
    const request = new PendingRequest(attachments, this, slot, seq, operation?.$case, endAudit)
    if (operation === undefined) return this.#refuse(request, UNKNOWN_OPERATION)
    const command = toCommand(operation.$case, { session, key, slot, seq }, operation.value)
    const problem = validateCommand(command)
    if (problem !== undefined) return this.#refuse(request, problem)
    const isFull =
      this.#pending.size >= API_LIMITS.requestsPerStreamMax ||
      (command.op !== 'keepAlive' && this.#client.isCrowded && this.#isBacklogged())
    const refusal = isFull
      ? tooManyInProgress()
      : (this.#parts.rates.refusalOf(operation.$case, this.principal) ??
        submit(this.#context, command, request))
    if (refusal !== undefined) return this.#refuse(request, refusal)
    this.#pending.add(request)
  }

  #refuse(request: PendingRequest, refusal: RefusalError | Refused): void {
    this.#reply(request, { $case: 'refusal', value: toRefusal(refusal) })
  }

  #reply({ slot, seq, endAudit }: PendingRequest, result: OperationResult): void {
    if (result.$case === 'refusal') endAudit?.(codeOf(result.value))
    else endAudit?.('OK', result.value)
    this.#sender.outgoing.reply({ slot, seq, result })
    this.#sender.sendSoon()
  }

  /**
   * A stored result goes to all its waiters at once, and one release can grant thousands of permits. That may be more than can be
   * buffered. The requests are then refused with `BUSY`, and get their replies when they are repeated.
   */
  #resultOf({ operation }: PendingRequest, reply: FinalReply): OperationResult {
    const { isFull, isNodeFull } = this.#sender.buffer
    if (!isFull || !isNodeFull || !isLarge(reply)) return toResult(operation!, reply)
    return { $case: 'refusal', value: toRefusal(TOO_MUCH_UNREAD) }
  }

  /**
   * Repeats the notice of a loss after its grant: a late or repeated grant may be of a claim that was lost meanwhile, and the client could
   * not match the first notice to a claim.
   */
  #repeatLosses(token: number): void {
    for (const loss of this.#losses()) if (loss.token === token) this.onNotice(loss)
  }

  #losses(): readonly Notice[] {
    return this.#context.replica.machine.sessions.get(this.#session!.id)?.losses ?? []
  }

  /** Not at once: one log entry can have notices for thousands of streams. */
  #cutOffSoon(when: string): void {
    const { bytes } = this.#sender.buffer
    this.halt()
    this.#sender.discard()
    this.#processing?.cancel()
    this.#processing = this.#schedule(() => this.cutOff(when, bytes))
  }

  #stopReceiving(): void {
    if (this.#hasStoppedReceiving) return
    this.#hasStoppedReceiving = true
    this.halt()
    this.#hello?.cancelTimeout()
    this.#repeatingLosses?.cancel()
    if (this.#session !== undefined) this.#parts.sessionStreams.remove(this.#session.id, this)
    this.#frames.clear()
    this.#client.hold(0)
    this.#processing?.cancel()
    if (this.#pending.size > 0) this.#context.workQueue.add(this, () => this.#leaveSome())
    this.#parts.onOver(this)
  }

  #leaveSome(): boolean {
    for (let k = 0; k < LEAVES_PER_STEP; k++) {
      const request = this.#pending.oldest
      if (request === undefined) return false
      this.#pending.remove(request)
      request.leave()
      request.endAudit?.('CANCELLED')
    }
    return true
  }
}

const UNKNOWN_OPERATION = new RefusalError(
  'UNSUPPORTED',
  'this node does not know that operation; upgrade it',
)
const TOO_MUCH_UNREAD = new RefusalError(
  'BUSY',
  'too many replies of this node are unread; send the same request again later',
)

function isLarge(reply: FinalReply): boolean {
  if (reply.kind === 'granted') return (reply.permitNumbers?.length ?? 0) > SMALL_GRANT_PERMITS_MAX
  return reply.kind === 'storedResult'
}
