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
import { RequestReader } from '../../protocol/request-reader.js'
import type { ClientIdentity } from '../access/client-identity.js'
import { boundKey } from '../access/session-key.js'
import type { NodeBuffer } from '../admission/buffered-bytes.js'
import type { RequestRates } from '../admission/request-rates.js'
import { scheduleRefusal } from '../admission/schedule-times.js'
import { submit } from '../admission/submit.js'
import type { Charge } from '../link/charge.js'
import { malformedRefusal } from '../messages/malformed.js'
import { type FinalReply, toClaimNotice, toCommand, toResult } from '../messages/operations.js'
import { PendingRequest, type RequestSource } from '../requests/pending-request.js'
import type { ServiceContext } from '../service-context.js'
import type { ClientStream } from './client-stream.js'
import { type FramePart, nextPart } from './frame-parts.js'
import { sessionEndedFrame } from './outgoing.js'
import type { SessionStreams, WelcomedStream } from './session-streams.js'
import { type GreetedStream, StreamHello } from './stream-hello.js'
import { StreamRequests } from './stream-requests.js'
import { type SendingStream, StreamSender } from './stream-sender.js'

export interface StreamParts {
  readonly service: ServiceContext
  readonly topology: () => Topology
  readonly sessionStreams: SessionStreams
  readonly rates: RequestRates
  readonly outgoing: NodeBuffer
  /** Why the node has no room for the stream of a new session; undefined if it has. */
  readonly openingRefusal: () => RefusalError | undefined
  readonly onOver: (stream: AttachedStream) => void
}

/**
 * A grant with more permit numbers than this counts as large: they take more memory than the rest of the
 * reply.
 */
const SMALL_GRANT_PERMITS_MAX = 16
const LEAVES_PER_STEP = 64

/**
 * The Attach stream of one client. After the hello it carries requests and replies in any order, matched by
 * slot and seq.
 */
export class AttachedStream implements RequestSource, GreetedStream, SendingStream, WelcomedStream {
  readonly #parts: StreamParts
  readonly #context: ServiceContext
  readonly #client: ClientStream
  readonly #pending = new StreamRequests()
  readonly #sender: StreamSender
  /** Defined until the stream is welcomed. */
  #hello: StreamHello | undefined
  /** Defined once the stream is welcomed. */
  #session: SessionCredentials | undefined
  #cuttingOff: QueuedWork | undefined
  #repeatingLosses: QueuedWork | undefined
  /** Once true, no more requests are processed, and those in progress get no reply. */
  #isClosing = false
  /**
   * True once the stream's timer and requests have been released. `halt` sets `isClosing` without doing that.
   */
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

  /**
   * Processes a whole frame at once, because the gateway has cut the client's frames into small ones. An
   * unexpected error ends only this stream.
   */
  receive(frame: Uint8Array, charge: Charge): void {
    const reader = new RequestReader(frame)
    try {
      for (let part: FramePart | undefined; !this.#isClosing && part?.kind !== 'end';) {
        part = nextPart(reader)
        this.#processPart(part, charge)
      }
    } catch (error) {
      this.refuse(internalRefusal(this.#context.logger, error))
    }
    // Return the frame's credit only when the send buffer has room, because even requests that were refused
    // at once add replies to it.
    this.#sender.release(charge.hold())
  }

  /**
   * Call this when the client has left or can't be reached. Its session stays open until its TTL has passed.
   */
  onClosed(): void {
    this.#stopReceiving()
    this.#sender.discard()
  }

  /**
   * Stops serving the client at once. The caller must end the stream later, because ending thousands of
   * streams together takes too long.
   */
  halt(): void {
    this.#isClosing = true
    this.#hello?.leave()
  }

  /** Ends the stream with a refusal, after the replies that wait to be sent. */
  refuse(refusal: RefusalError): void {
    if (this.#hasStoppedReceiving) return
    // Audit the refusal only before the welcome, when it means that the attach has failed.
    if (this.#session === undefined) this.#client.audit?.('attach', {})(refusal.code)
    this.#stopReceiving()
    this.#sender.endAfterReplies({ refusal })
  }

  /** Sends an encoded topology frame. Does nothing before the welcome, which carries its own topology. */
  sendTopology(topology: Uint8Array): void {
    if (this.#session === undefined || this.#isClosing) return
    this.#sender.outgoing.topology(topology)
    this.#sender.sendSoon()
  }

  // ---- Callbacks for the stream's hello, sender, session and requests

  get openingRefusal(): RefusalError | undefined {
    return this.#parts.openingRefusal()
  }

  onWelcomed(session: SessionCredentials, ttlMs: number): void {
    const { clusterId, nodeId } = this.#context
    this.#session = { id: session.id, key: boundKey(session.key, this.#client.principal.name) }
    this.#hello?.cancelTimeout()
    this.#hello = undefined
    // Resend the session's notices of lost locks in a later step, because the entry being applied may welcome
    // a thousand streams. That step still runs before the welcome is sent.
    if (this.#losses().length > 0)
      this.#repeatingLosses = this.#schedule(() => {
        for (const loss of this.#losses()) this.onNotice(loss)
      })
    this.#parts.sessionStreams.add(session.id, this)
    this.#sender.outgoing.welcome({ session, ttlMs, clusterId, nodeId, topology: this.#parts.topology() })
    this.#sender.sendSoon()
  }

  cutOff(when: string, bytes = this.#sender.buffer.bytes): void {
    const unread = `the client left ${bytes} bytes unread ${when}`
    this.#stopReceiving()
    this.#sender.endNow(new RefusalError('BUSY', `${unread}; read faster, or request less at once`))
  }

  onNotice(notice: Notice): void {
    if (this.#isClosing) return
    if (this.#sender.buffer.isOverflowing) return this.#cutOffSoon('while more notices came')
    this.#sender.outgoing.notice(toClaimNotice(notice))
    this.#sender.sendSoon()
  }

  onSessionEnded(reason: 'expired' | 'closed'): void {
    if (this.#isClosing) return
    this.#stopReceiving()
    this.#sender.endAfterReplies({ frame: sessionEndedFrame(reason) })
  }

  onQueued(request: PendingRequest, claim: ClaimId): void {
    this.#pending.onQueued(request, claim)
    this.#returnCredit(request)
  }

  onReply(request: PendingRequest, reply: FinalReply): void {
    this.#pending.remove(request)
    this.#reply(request, this.#resultOf(request, reply))
    if (reply.kind === 'granted') this.#repeatLosses(reply.token)
    if (reply.kind === 'grantedAny') for (const { token } of reply.grants) this.#repeatLosses(token)
    this.#returnCredit(request)
  }

  /**
   * Queues a step under the stream's connection, so a client gets no more time by opening more streams.
   * Cancel the step when the stream closes, or it keeps the stream in memory.
   */
  #schedule(step: () => void): QueuedWork {
    return this.#context.replyQueue.add(this.#client.connection, () => {
      step()
      return false
    })
  }

  #processPart(part: FramePart, charge: Charge): void {
    if (part.kind === 'unreadable') this.refuse(malformedRefusal())
    else if (this.#hello !== undefined) this.#hello.process(part)
    else if (part.kind === 'request') this.#submit(part.request, charge)
  }

  #submit({ slot, seq, operation }: NumberedRequest, charge: Charge): void {
    const { id: session, key } = this.#session!
    const endAudit = operation && this.#client.audit?.(operation.$case, operation.value, { id: session, key })
    const { attachments } = this.#context
    const request = new PendingRequest(attachments, this, slot, seq, operation?.$case, endAudit)
    if (operation === undefined) return this.#refuse(request, UNKNOWN_OPERATION)
    const command = toCommand(operation.$case, { session, key, slot, seq }, operation.value)
    if (!('op' in command)) return this.#refuse(request, command)
    const problem = validateCommand(command)
    if (problem !== undefined) return this.#refuse(request, problem)
    const refusal =
      this.#parts.rates.refusalOf(operation.$case, this.principal) ??
      scheduleRefusal(command, this.principal, this.#context.replica.machine) ??
      submit(this.#context, command, request, Number.POSITIVE_INFINITY)
    if (refusal !== undefined) return this.#refuse(request, refusal)
    request.charge = charge.hold()
    this.#pending.add(request)
  }

  #returnCredit(request: PendingRequest): void {
    if (request.charge !== undefined) this.#sender.release(request.charge)
    request.charge = undefined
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
   * Replaces a large reply with `BUSY` while the buffer overflows, as it may when a stored result goes to all
   * waiters at once. The client gets the reply when it repeats the request.
   */
  #resultOf({ operation }: PendingRequest, reply: FinalReply): OperationResult {
    if (!this.#sender.buffer.isOverflowing || !isLarge(reply)) return toResult(operation!, reply)
    return { $case: 'refusal', value: toRefusal(TOO_MUCH_UNREAD) }
  }

  /**
   * If the granted claim is already lost, sends the notice of that loss again. The client could not match a
   * notice that arrived before the grant.
   */
  #repeatLosses(token: number): void {
    for (const loss of this.#losses()) if (loss.token === token) this.onNotice(loss)
  }

  #losses(): readonly Notice[] {
    return this.#context.replica.machine.sessions.get(this.#session!.id)?.losses ?? []
  }

  /** Cuts the stream off in a later step, because one log entry can have notices for thousands of streams. */
  #cutOffSoon(when: string): void {
    const { bytes } = this.#sender.buffer
    this.halt()
    this.#sender.discard()
    this.#cuttingOff = this.#schedule(() => this.cutOff(when, bytes))
  }

  #stopReceiving(): void {
    if (this.#hasStoppedReceiving) return
    this.#hasStoppedReceiving = true
    this.halt()
    this.#hello?.cancelTimeout()
    this.#repeatingLosses?.cancel()
    if (this.#session !== undefined) this.#parts.sessionStreams.remove(this.#session.id, this)
    this.#cuttingOff?.cancel()
    if (this.#pending.size > 0) this.#context.workQueue.add(this, () => this.#leaveSome())
    this.#parts.onOver(this)
  }

  #leaveSome(): boolean {
    for (let k = 0; k < LEAVES_PER_STEP; k++) {
      const request = this.#pending.oldest
      if (request === undefined) return false
      this.#pending.remove(request)
      request.leave()
      request.charge?.release()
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
  if (reply.kind === 'grantedAny') return reply.grants.length > SMALL_GRANT_PERMITS_MAX
  return reply.kind === 'storedResult'
}
