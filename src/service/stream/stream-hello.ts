import type { Command } from '../../machine/commands/command.js'
import { SESSION_EXPIRED } from '../../machine/commands/refusals.js'
import { validateCommand } from '../../machine/commands/validate.js'
import type { Timer } from '../../platform/clock.js'
import type { ClientHello, SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { noLeader, RefusalError } from '../../protocol/refusal.js'
import { submit } from '../admission/submit.js'
import type { FinalReply } from '../messages/operations.js'
import { PendingRequest, type RequestSource } from '../requests/pending-request.js'
import { queuedTimer } from '../requests/queued-timer.js'
import { openingOf, resumptionOf } from '../requests/session-commands.js'
import type { ServiceContext } from '../service-context.js'
import type { ClientStream } from './client-stream.js'
import type { FramePart } from './frame-parts.js'

/**
 * The time allowed from opening a stream to its welcome. It runs out if the client sends no hello, or the
 * cluster has no leader.
 */
const WELCOME_MS = 10_000
const CLUSTER_ID = /^[\w.-]{1,64}$/
const OTHER_FOUNDING = 'this node is alone in another cluster of the same name; see "lockkeeper status"'

export interface GreetedStream {
  /** Why the stream may not open a new session, or undefined if it may. */
  readonly openingRefusal: RefusalError | undefined
  /** `session` has the key as the client chose it, before `boundKey` is applied. */
  onWelcomed(session: SessionCredentials, ttlMs: number): void
  refuse(refusal: RefusalError): void
}

/** Handles a stream until its welcome. The client's hello opens or resumes a session. */
export class StreamHello {
  readonly #context: ServiceContext
  readonly #client: ClientStream
  readonly #stream: GreetedStream
  readonly #timeout: Timer
  #hasCome = false
  #pending: PendingRequest | undefined

  constructor(context: ServiceContext, client: ClientStream, stream: GreetedStream) {
    this.#context = context
    this.#client = client
    this.#stream = stream
    this.#timeout = queuedTimer(context, client.connection, WELCOME_MS, () => {
      const noHello = `no hello came within ${WELCOME_MS} ms; send it in the first frame`
      stream.refuse(this.#hasCome ? noLeader(WELCOME_MS) : invalid(noHello))
    })
  }

  process(part: FramePart): void {
    if (part.kind === 'hello' && !this.#hasCome) {
      this.#hasCome = true
      this.#processHello(part.hello)
    } else if (part.kind !== 'end' || !this.#hasCome)
      this.#stream.refuse(invalid('send a hello in the first frame, and nothing more before the welcome'))
  }

  leave(): void {
    this.#pending?.leave()
  }

  cancelTimeout(): void {
    this.#timeout.cancel()
  }

  /**
   * Even a resumed session is renewed through the log, so a welcome proves that the session was open when the
   * hello arrived.
   */
  #processHello(hello: ClientHello): void {
    const { session = { id: 0, key: 0 }, ttlMs, label } = hello
    const refusal = this.#refusalOf(hello, session)
    if (refusal !== undefined) return this.#stream.refuse(refusal)
    if (session.id !== 0) return this.#resume(session)
    this.#submit(openingOf({ key: session.key, ttlMs, label }, this.#client.principal), (reply) => {
      if (reply.kind === 'opened')
        this.#stream.onWelcomed({ id: reply.session, key: session.key }, reply.ttlMs)
    })
  }

  #refusalOf(hello: ClientHello, { id, key }: SessionCredentials): RefusalError | undefined {
    const { clusterId, directory, foundingId } = this.#context
    if (hello.clusterId !== '' && hello.clusterId !== clusterId)
      return wrongCluster(clusterId, hello.clusterId)
    const isOtherFounding = hello.foundingId !== undefined && hello.foundingId !== foundingId()
    if (isOtherFounding && directory.members().length === 1)
      return new RefusalError('WRONG_CLUSTER', OTHER_FOUNDING)
    if (key === 0) return invalid('session.key must be chosen at random, from 1 to 2^53 - 1')
    return id === 0 ? this.#stream.openingRefusal : undefined
  }

  /**
   * Resumes a session. A lagging node may learn the session's roles only by the time the renewal is applied,
   * so it compares them with the client's then, and resumes again if they differ.
   */
  #resume(session: SessionCredentials): void {
    const commandNow = () => resumptionOf(session, this.#client.principal, this.#context.replica.machine)
    this.#submit(commandNow(), (reply) => {
      if (reply.kind === 'opened' && reply.session !== session.id)
        this.#stream.refuse(RefusalError.of(SESSION_EXPIRED))
      else if (reply.kind === 'renewed' && commandNow().op === 'openSession') this.#resume(session)
      else if (reply.kind === 'opened' || reply.kind === 'renewed')
        this.#stream.onWelcomed(session, reply.ttlMs)
    })
  }

  #submit(command: Command, onAccepted: (reply: FinalReply) => void): void {
    const onReply = (reply: FinalReply): void => {
      if (reply.kind === 'refused') this.#stream.refuse(RefusalError.of(reply))
      else onAccepted(reply)
    }
    const problem = validateCommand(command)
    if (problem !== undefined) return onReply(problem)
    const source: RequestSource = {
      isGone: false,
      onQueued: () => undefined,
      onReply: (_, reply) => onReply(reply),
    }
    this.#pending = new PendingRequest(this.#context.attachments, source)
    const refusal = submit(this.#context, command, this.#pending)
    if (refusal !== undefined) this.#stream.refuse(refusal)
  }
}

/**
 * An invalid cluster id is left out of the message: it may be long, and gRPC sends the message in a header.
 */
function wrongCluster(own: string, named: string): RefusalError {
  const theirs = CLUSTER_ID.test(named) ? `'${named}'` : 'the one that the hello names'
  return new RefusalError(
    'WRONG_CLUSTER',
    `this is a node of cluster '${own}', not of ${theirs}; check the addresses`,
  )
}

function invalid(message: string): RefusalError {
  return new RefusalError('INVALID', message)
}
