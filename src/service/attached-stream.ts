import { OLD_CLIENT } from '../cluster/format-0/wire.js'
import type { ClaimId, Command, Notice, Refused } from '../machine/commands/command.js'
import { SESSION_EXPIRED } from '../machine/commands/refusals.js'
import { validateCommand } from '../machine/commands/validate.js'
import type { Timer } from '../platform/clock.js'
import type { QueuedWork } from '../platform/work-queue.js'
import type {
  ClientHello,
  NumberedRequest,
  SessionCredentials,
  Topology,
} from '../protocol/lockkeeper/v1/lockkeeper.js'
import type { OperationResult } from '../protocol/operations.js'
import { codeOf, internalRefusal, noLeader, RefusalError, toRefusal } from '../protocol/refusal.js'
import { type NodeBuffer, StreamBuffer } from './buffered-bytes.js'
import { ClientFrames, type FramePart } from './client-frames.js'
import type { ClientIdentity } from './client-identity.js'
import type { ClientStream } from './client-stream.js'
import { API_LIMITS } from './limits.js'
import { malformedRefusal } from './malformed.js'
import { type FinalReply, toClaimNotice, toCommand, toResult } from './operations.js'
import { Outgoing, sessionEndedFrame } from './outgoing.js'
import { PendingRequest, type RequestSource } from './pending-request.js'
import { queuedTimer } from './queued-timer.js'
import type { RequestRates } from './request-rates.js'
import type { ServiceContext } from './service-context.js'
import { openingOf, resumptionOf } from './session-commands.js'
import { boundKey } from './session-key.js'
import type { SessionStreams } from './session-streams.js'
import { StreamRequests } from './stream-requests.js'
import { submit, tooManyInProgress } from './submit.js'

const OTHER_FOUNDING = 'this node is alone in another cluster of the same name; see "lockkeeper status"'

/** Shared by all streams of a node. */
export interface StreamParts {
  readonly service: ServiceContext
  readonly topology: () => Topology
  readonly sessionStreams: SessionStreams
  readonly rates: RequestRates
  /** Replies that have not been sent. */
  readonly outgoing: NodeBuffer
}

/** From the opening of the stream to the welcome: for clients that send no hello, and clusters without a leader. */
const WELCOME_MS = 10_000
/** A client that reads nothing for this long is cut off. */
const UNREAD_MS = 10_000
/** Replaces `UNREAD_MS` while the node overflows, because the notices of thousands of streams add up. */
const UNREAD_MS_IF_OVERFLOWING = 1_000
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
const CLUSTER_ID = /^[\w.-]{1,64}$/

/**
 * The Attach stream of one client: a hello, then requests and their replies, each by its slot and seq, in any order. Requests are processed in
 * slices, and no faster than the log takes them and the replies are read.
 */
export class AttachedStream implements RequestSource {
  readonly #context: ServiceContext
  readonly #topology: () => Topology
  readonly #sessionStreams: SessionStreams
  readonly #rates: RequestRates
  readonly #client: ClientStream
  readonly #onOver: () => void
  readonly #pending = new StreamRequests()
  readonly #welcomeTimeout: Timer
  readonly #frames = new ClientFrames()
  readonly #outgoing: Outgoing
  readonly #outgoingBuffer: StreamBuffer
  #hasHello = false
  /** The command of the hello, until the welcome. */
  #hello: PendingRequest | undefined
  /** Set with the welcome. */
  #session: SessionCredentials | undefined
  #stopListening: readonly (() => void)[] = []
  #processing: QueuedWork | undefined
  #sendDue: QueuedWork | undefined
  #isSending = false
  /** How many frames the client has read. */
  #readFrames = 0
  #unreadTimer: Timer | undefined
  /** Sent after everything else. */
  #ending: { readonly frame?: Uint8Array; readonly refusal?: RefusalError } | undefined
  /** No more requests are processed, and those in progress get no reply. */
  #isClosing = false
  /** Its listeners, timer and received frames are released. That is later than `isClosing` only after `halt`. */
  #hasStoppedReceiving = false

  constructor(parts: StreamParts, client: ClientStream, onOver: () => void) {
    const { service, topology, sessionStreams, rates, outgoing } = parts
    this.#context = service
    this.#topology = topology
    this.#sessionStreams = sessionStreams
    this.#rates = rates
    this.#client = client
    this.#onOver = onOver
    this.#outgoingBuffer = new StreamBuffer(outgoing)
    this.#outgoing = new Outgoing(this.#outgoingBuffer, service.replica.machine.hashSeed)
    this.#welcomeTimeout = queuedTimer(service, client.connection, WELCOME_MS, () =>
      this.#notWelcomedInTime(),
    )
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
    this.#discardUnsent()
  }

  /** From now on it does nothing for its client. The stream must be ended later: that takes too long for thousands of streams at once. */
  halt(): void {
    this.#isClosing = true
    this.#hello?.leave()
  }

  /** Ends the stream with a refusal, after the replies that wait to be sent. */
  refuse(refusal: RefusalError): void {
    if (this.#hasStoppedReceiving) return
    // Later refusals, such as when a token expires, are of no attempt.
    if (this.#session === undefined) this.#client.audit?.('attach', {})(refusal.code)
    this.#stopReceiving()
    this.#endAfterReplies({ refusal })
  }

  /** An encoded frame. Before the welcome it has no effect: that has a topology of its own. */
  sendTopology(topology: Uint8Array): void {
    if (this.#session === undefined || this.#isClosing) return
    this.#outgoing.topology(topology)
    this.#sendSoon()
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
    this.#processing = this.#schedule(() => this.#processSome(), this.#hasHello ? workQueue : replyQueue)
  }

  /** A client that does not read its replies gets no more of them. */
  #mayProcess(): boolean {
    if (this.#isClosing || !this.#mayRenew() || this.#outgoingBuffer.isFull) return false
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
    else if (this.#session !== undefined) {
      if (part.kind === 'request') this.#submit(part.request, this.#session)
    } else if (part.kind === 'hello' && !this.#hasHello) {
      this.#hasHello = true
      this.#processHello(part.hello)
    } else if (part.kind !== 'end' || !this.#hasHello) {
      this.refuse(invalid('send a hello in the first frame, and nothing more before the welcome'))
    }
  }

  /** A renewal goes through the log: a welcome proves that the session was open when the hello arrived. */
  #processHello({ session = { id: 0, key: 0 }, ttlMs, label, clusterId, foundingId }: ClientHello): void {
    if (clusterId !== '' && clusterId !== this.#context.clusterId)
      return this.refuse(this.#wrongCluster(clusterId))
    if (this.#isAloneInOtherFounding(foundingId))
      return this.refuse(new RefusalError('WRONG_CLUSTER', OTHER_FOUNDING))
    if (session.key === 0)
      return this.refuse(invalid('session.key must be chosen at random, from 1 to 2^53 - 1'))
    const { id } = session
    const { principal } = this.#client
    if (id !== 0) return this.#resume(session)
    this.#submitHello(openingOf({ key: session.key, ttlMs, label }, principal), (reply) => {
      if (reply.kind === 'opened') this.#welcome({ id: reply.session, key: session.key }, reply.ttlMs)
    })
  }

  /** If this node did not know the session yet, its roles are compared with those of the client afterwards. */
  #resume(session: SessionCredentials): void {
    const commandNow = () => resumptionOf(session, this.#client.principal, this.#context.replica.machine)
    this.#submitHello(commandNow(), (reply) => {
      if (reply.kind === 'opened' && reply.session !== session.id)
        this.refuse(RefusalError.of(SESSION_EXPIRED))
      else if (reply.kind === 'renewed' && commandNow().op === 'openSession') this.#resume(session)
      else if (reply.kind === 'opened' || reply.kind === 'renewed') this.#welcome(session, reply.ttlMs)
    })
  }

  #submitHello(command: Command, onAccepted: (reply: FinalReply) => void): void {
    const onReply = (reply: FinalReply): void => {
      if (reply.kind === 'refused') this.refuse(RefusalError.of(reply))
      else onAccepted(reply)
    }
    const problem = validateCommand(command)
    if (problem !== undefined) return onReply(problem)
    const source: RequestSource = {
      isGone: false,
      onQueued: () => undefined,
      onReply: (_, reply) => onReply(reply),
    }
    this.#hello = new PendingRequest(this.#context.attachments, source)
    const refusal = submit(this.#context, command, this.#hello)
    if (refusal !== undefined) this.refuse(refusal)
  }

  #isAloneInOtherFounding(named: number | undefined): boolean {
    const { directory, foundingId } = this.#context
    return named !== undefined && named !== foundingId() && directory.members().length === 1
  }

  /** An invalid cluster id is left out of the message: it may be long, and gRPC sends the message in a header. */
  #wrongCluster(named: string): RefusalError {
    const theirs = CLUSTER_ID.test(named) ? `'${named}'` : 'the one that the hello names'
    const message = `this is a node of cluster '${this.#context.clusterId}', not of ${theirs}; check the addresses`
    return new RefusalError('WRONG_CLUSTER', message)
  }

  #welcome(session: SessionCredentials, ttlMs: number): void {
    const { clusterId, nodeId, attachments } = this.#context
    this.#session = { id: session.id, key: boundKey(session.key, this.#client.principal.name) }
    this.#hello = undefined
    this.#welcomeTimeout.cancel()
    // Not while the entry is applied, which may have a thousand hellos. This step comes before the one that sends the welcome.
    const repeating = this.#schedule(() => {
      for (const loss of this.#losses(session)) this.#notice(loss)
    })
    this.#stopListening = [
      attachments.onSessionEnded(session.id, (reason) => this.#sessionEnded(reason)),
      attachments.onNoticed(session.id, (notice) => this.#notice(notice)),
      this.#sessionStreams.add(session.id, this),
      () => repeating.cancel(),
    ]
    this.#outgoing.welcome({ session, ttlMs, clusterId, nodeId, topology: this.#topology() })
    this.#sendSoon()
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
      : (this.#rates.refusalOf(operation.$case, this.principal) ?? submit(this.#context, command, request))
    if (refusal !== undefined) return this.#refuse(request, refusal)
    this.#pending.add(request)
  }

  #refuse(request: PendingRequest, refusal: RefusalError | Refused): void {
    this.#reply(request, { $case: 'refusal', value: toRefusal(refusal) })
  }

  #reply({ slot, seq, endAudit }: PendingRequest, result: OperationResult): void {
    if (result.$case === 'refusal') endAudit?.(codeOf(result.value))
    else endAudit?.('OK', result.value)
    this.#outgoing.reply({ slot, seq, result })
    this.#sendSoon()
  }

  /**
   * A stored result goes to all its waiters at once, and one release can grant thousands of permits. That may be more than can be
   * buffered. The requests are then refused with `BUSY`, and get their replies when they are repeated.
   */
  #resultOf({ operation }: PendingRequest, reply: FinalReply): OperationResult {
    const { isFull, isNodeFull } = this.#outgoingBuffer
    if (!isFull || !isNodeFull || !isLarge(reply)) return toResult(operation!, reply)
    return { $case: 'refusal', value: toRefusal(TOO_MUCH_UNREAD) }
  }

  #notice(notice: Notice): void {
    if (this.#isClosing) return
    if (!this.#outgoing.hasRoomForNotice) return this.#cutOffSoon('while more notices came')
    this.#outgoing.notice(toClaimNotice(notice))
    this.#sendSoon()
  }

  /**
   * Repeats the notice of a loss after its grant: a late or repeated grant may be of a claim that was lost meanwhile, and the client could
   * not match the first notice to a claim.
   */
  #repeatLosses(token: number): void {
    for (const loss of this.#losses(this.#session!)) if (loss.token === token) this.#notice(loss)
  }

  #losses({ id }: SessionCredentials): readonly Notice[] {
    return this.#context.replica.machine.sessions.get(id)?.losses ?? []
  }

  #sendSoon(): void {
    const { isFull, isNodeFull } = this.#outgoingBuffer
    if (this.#isSending && (isFull || isNodeFull)) this.#watchReader()
    if (!this.#isSending) this.#sendDue ??= this.#schedule(() => this.#sendNext())
  }

  #sendNext(): void {
    this.#sendDue = undefined
    const frame = this.#outgoing.nextFrame() ?? this.#ending?.frame
    if (frame === undefined) {
      if (this.#ending !== undefined) this.#endStream()
      return
    }
    if (this.#outgoing.isEmpty && frame === this.#ending?.frame) this.#ending = {}
    this.#isSending = true
    this.#client.send(frame, () => {
      this.#isSending = false
      this.#readFrames++
      if (!this.#outgoing.isEmpty || this.#ending !== undefined) this.#sendSoon()
      this.#processSoon()
    })
    // Watches the reader, if the node is full.
    if (!this.#outgoing.isEmpty) this.#sendSoon()
  }

  /** A client that reads, however slowly, is not cut off. */
  #watchReader(): void {
    const readFrames = this.#readFrames
    const ms = this.#outgoingBuffer.isNodeOverflowing ? UNREAD_MS_IF_OVERFLOWING : UNREAD_MS
    this.#unreadTimer ??= queuedTimer(this.#context, this.#client.connection, ms, () => {
      this.#unreadTimer = undefined
      if (this.#readFrames === readFrames) this.#cutOff(`for ${ms} ms`)
      else if (this.#outgoingBuffer.isFull || this.#ending !== undefined) this.#watchReader()
    })
  }

  /** Not at once: one log entry can have notices for thousands of streams. */
  #cutOffSoon(when: string): void {
    const { bytes } = this.#outgoingBuffer
    this.halt()
    this.#discardUnsent()
    this.#processing?.cancel()
    this.#processing = this.#schedule(() => this.#cutOff(when, bytes))
  }

  #cutOff(when: string, bytes = this.#outgoingBuffer.bytes): void {
    const unread = `the client left ${bytes} bytes unread ${when}`
    this.#stopReceiving()
    this.#endStream(new RefusalError('BUSY', `${unread}; read faster, or request less at once`))
  }

  #endAfterReplies(ending: { readonly frame?: Uint8Array; readonly refusal?: RefusalError }): void {
    this.#ending = ending
    this.#sendSoon()
    this.#watchReader()
  }

  #endStream(refusal = this.#ending?.refusal): void {
    this.#discardUnsent()
    this.#client.end(refusal)
  }

  /** What was decided before the session ended is sent first. */
  #sessionEnded(reason: 'expired' | 'closed'): void {
    if (this.#isClosing) return
    this.#stopReceiving()
    this.#endAfterReplies({ frame: sessionEndedFrame(reason) })
  }

  #notWelcomedInTime(): void {
    if (this.#hasHello) this.refuse(noLeader(WELCOME_MS))
    else this.refuse(invalid(`no hello came within ${WELCOME_MS} ms; send it in the first frame`))
  }

  #stopReceiving(): void {
    if (this.#hasStoppedReceiving) return
    this.#hasStoppedReceiving = true
    this.halt()
    this.#welcomeTimeout.cancel()
    for (const stop of this.#stopListening) stop()
    this.#frames.clear()
    this.#client.hold(0)
    this.#processing?.cancel()
    if (this.#pending.size > 0) this.#context.workQueue.add(this, () => this.#leaveSome())
    this.#onOver()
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

  /** Nothing more is sent. */
  #discardUnsent(): void {
    this.#unreadTimer?.cancel()
    this.#sendDue?.cancel()
    this.#sendDue = undefined
    this.#outgoing.clear()
    this.#ending = undefined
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

function invalid(message: string): RefusalError {
  return new RefusalError('INVALID', message)
}
