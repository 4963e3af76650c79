import { RefusedError, UnreachableError } from '../../../src/client/errors.js'
import type {
  KeepAliveSessionsResponse,
  SessionCredentials,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { UnaryMethod } from '../../../src/protocol/methods.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { PLAIN_CLAIM, PLAIN_RELEASE, waiting } from '../../unit/service/plain.js'
import { Actor } from './actor.js'
import type { History } from './history.js'
import type { LogModel } from './log-model.js'

export interface CallerParts {
  readonly process: Process
  readonly random: Random
  readonly network: ClientNetwork
  /** The addresses of the current nodes. */
  readonly addresses: () => readonly string[]
  readonly names: readonly string[]
  readonly ttlMs: number
  readonly holdMs: number
  readonly log: LogModel
  readonly history: History
}

const PASSING: ReadonlySet<string> = new Set(['NO_LEADER', 'STOPPING', 'BUSY'])
const CALL_MS_MAX = 2_000
const PAUSE_MS_MAX = 200

/** The session has ended; the next request opens another one. */
class SessionOver extends Error {}

/**
 * A program in another language, without our client: it makes unary calls to any node, repeats each with the same numbers until there
 * is a reply, and often sends it twice at once. All replies to the same numbers must agree (P5).
 */
export class UnaryCaller extends Actor {
  readonly #parts: CallerParts
  #seq = 0

  constructor(parts: CallerParts) {
    super()
    this.#parts = parts
    this.begin(() => this.#live())
  }

  async #live(): Promise<void> {
    const { random, ttlMs, process, history } = this.#parts
    while (!this.isEnding) {
      try {
        const key = random.integer(1, Number.MAX_SAFE_INTEGER - 1)
        const { session } = (await this.#ask('openSession', { ttlMs, label: process.name, key })) as {
          session: SessionCredentials
        }
        this.#seq = 0
        while (!this.isEnding) await this.#passOnce(session)
        await this.#ask('closeSession', { session })
      } catch (error) {
        if (!(error instanceof SessionOver)) history.broken('caller: unexpected error', { error })
      }
    }
  }

  async #passOnce(session: SessionCredentials): Promise<void> {
    const { random, names, holdMs, log, history, process } = this.#parts
    const label = `${process.name}-${session.id}-${++this.#seq}`
    const request = { session, slot: 1, seq: this.#seq, names: [random.pick(names)], label }
    const waits = waiting(random.integer(0, 1_000))
    const answer = (await this.#ask('acquire', { ...PLAIN_CLAIM, ...request, ...waits })) as {
      token?: number
    }
    if (random.chance(0.2))
      await this.#mistake({ ...PLAIN_CLAIM, ...request, names: ['another name'], ...waits })
    if (answer.token === undefined) return
    const claim = log.byToken.get(answer.token)
    if (claim?.label !== label)
      history.broken('P5 exactly once: a grant that is not in the log', { label, answer, claim })
    await this.#pause(random.exponential(holdMs))
    await (random.chance(0.5) || log.level < 3
      ? this.#ask('keepAlive', { session })
      : this.#renewInBatch(session))
    const { token } = answer
    await this.#ask('release', { ...PLAIN_RELEASE, session, slot: 2, seq: this.#seq, token })
    if (claim?.end === undefined)
      history.broken('P5 exactly once: a release was acknowledged that is not in the log', { label, claim })
  }

  /** Together with a session that is not its own. */
  async #renewInBatch(session: SessionCredentials): Promise<void> {
    const { log, history, ttlMs } = this.#parts
    const sessions = [{ id: session.id + 1, key: session.key }, session]
    const answer = (await this.#ask('keepAliveSessions', { sessions })) as KeepAliveSessionsResponse
    const [other, own] = answer.ttlMs
    const isOpen = log.sessions.some((each) => each.id === session.id && !log.isPast(each))
    // A late copy of `openSession` may have opened the next session with the same key.
    if ((other !== 0 && isOpen) || (own === 0 ? isOpen : own !== ttlMs))
      history.broken('P7 honest TTL: a batched renewal has the wrong reply', { sessions, answer })
    if (own === 0) throw new SessionOver()
  }

  /** Another request with the same numbers, made once. The log shows whether the reply is right. */
  async #mistake(request: unknown): Promise<void> {
    const { network, process, random, addresses } = this.#parts
    await network
      .call(process, random.pick(addresses()), 'acquire', request, CALL_MS_MAX)
      .catch(() => undefined)
  }

  /** Repeats the call until there is a reply. A final refusal is a reply, too: `{ refused }`. */
  async #ask(method: UnaryMethod, request: unknown): Promise<unknown> {
    if (!this.#parts.random.chance(0.3)) return this.#askOnce(method, request)
    const copies = [this.#askOnce(method, request), this.#askOnce(method, request)]
    // If one fails, the other would otherwise be repeated after this caller has reported that it is idle.
    await Promise.allSettled(copies)
    const [one, other] = await Promise.all(copies)
    const once = method === 'acquire' || method === 'release' || method === 'openSession'
    if (once && JSON.stringify(one) !== JSON.stringify(other) && !this.#hasEnded(one, other))
      this.#parts.history.broken('P5 exactly once: one request, two replies', { method, request, one, other })
    return one
  }

  /** A key opens another session if the first one has expired before the reply to its copy. */
  #hasEnded(...answers: unknown[]): boolean {
    const opened = answers as Partial<{ session: SessionCredentials }>[]
    return opened.some(({ session }) => this.#parts.log.everySession.get(session?.id ?? 0)?.end !== undefined)
  }

  async #askOnce(method: UnaryMethod, request: unknown): Promise<unknown> {
    const { network, process, random, addresses, history } = this.#parts
    for (;;) {
      try {
        const timeoutMs = random.between(100, CALL_MS_MAX)
        const answer = await network.call(process, random.pick(addresses()), method, request, timeoutMs)
        history.note(process.name, `${method}: ${JSON.stringify(answer)}`)
        return answer
      } catch (error) {
        if (error instanceof RefusedError && !PASSING.has(error.code)) return this.#refused(method, error)
        if (!(error instanceof RefusedError || error instanceof UnreachableError)) throw error
      }
      await this.#pause(random.between(0, PAUSE_MS_MAX))
    }
  }

  #refused(method: UnaryMethod, { code, message }: RefusedError): unknown {
    this.#parts.history.note(this.#parts.process.name, `${method}: ${code}`)
    if (code === 'SESSION_EXPIRED') throw new SessionOver(message)
    if (method !== 'acquire' || (code !== 'TIMEOUT' && code !== 'PERMISSION_DENIED'))
      throw new Error(`${method}: ${code}: ${message}`)
    return { refused: code }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.process.clock.after(ms, resolve))
  }
}
