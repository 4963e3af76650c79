import type { EntryCommands } from '../../../src/machine/commands/command.js'
import type { RenewalAnswer } from '../../../src/replica/renewals/steady-sessions.js'
import { DRIFT_MAX } from '../../../src/testing/simulated/process.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { History } from './history.js'
import { ROUNDING_MS } from './log-checks.js'
import type { LogModel } from './log-model.js'

/**
 * Checks P6 and P7 for the renewals that are not in the log. It compares each deadline with the acknowledged renewals at once, because
 * most sessions are renewed again before a wrong one could end them.
 */
export class RenewalChecks {
  readonly #world: SimulatedWorld
  readonly #log: LogModel
  readonly #history: History
  /** The true time at which each session's newest acknowledged renewal was sent. */
  readonly #sentMs = new Map<number, number>()
  /** The newest term whose leader has got a renewal of each session. */
  readonly #heardInTerm = new Map<number, number>()
  #appliedMs = 0

  constructor(world: SimulatedWorld, log: LogModel, history: History) {
    this.#world = world
    this.#log = log
    this.#history = history
  }

  sentMsOf(session: number): number | undefined {
    return this.#sentMs.get(session)
  }

  acknowledged(session: number, sentMs: number): void {
    this.#sentMs.set(session, Math.max(sentMs, this.#sentMs.get(session) ?? 0))
    this.#checkDeadline(session)
    const { end, overAtMs, ttlMs = 0 } = this.#log.everySession.get(session) ?? {}
    if (end === 'expired' && overAtMs! - sentMs < ttlMs / (1 + DRIFT_MAX) - ROUNDING_MS)
      this.#history.broken('P6 the holder knows first: an expired session was renewed', {
        session,
        sentMs,
        overAtMs,
      })
  }

  /** A node that serves as the leader of this term has got these renewals. They may have been sent just now, so its answer must hold for that. */
  heard(term: number, ids: readonly number[]): RenewalAnswer {
    const { nowMs } = this.#world
    for (const id of ids) {
      this.#heardInTerm.set(id, Math.max(term, this.#heardInTerm.get(id) ?? 0))
      const logged = this.#log.everySession.get(id)
      if (logged !== undefined) logged.renewedAtMs = nowMs
    }
    return (index, refused) => {
      if (index === 0) return
      this.#log.saw('a renewal was not logged')
      for (const id of ids) if (!refused.includes(id)) this.acknowledged(id, nowMs)
    }
  }

  /** The first node has applied this entry. */
  applied({ at, term = 0, commands }: EntryCommands): void {
    this.#appliedMs = this.#world.nowMs
    for (const command of commands)
      if (command.op === 'setDeadlines')
        for (const { session } of command.sessions) this.#checkDeadline(session)
    for (const { id, renewedAt } of this.#log.steadySessions) {
      if (renewedAt === at) this.#heardInTerm.set(id, Math.max(term, this.#heardInTerm.get(id) ?? 0))
      if (this.#heardInTerm.get(id)! < term)
        this.#history.broken('P7 honest TTL: a new leader has left a session without a deadline', {
          id,
          term,
        })
    }
  }

  /** From the newest entry on, the cluster time runs at most as fast as the true time. */
  #checkDeadline(id: number): void {
    const session = this.#log.sessions.find((each) => each.id === id)
    const sentMs = this.#sentMs.get(id)
    if (session === undefined || session.ended !== '' || sentMs === undefined) return
    const countedMsMax = Math.max(0, this.#appliedMs - sentMs) * (1 + DRIFT_MAX)
    const earlyMs = session.ttlMs - countedMsMax - (session.deadline - this.#log.at)
    if (earlyMs > ROUNDING_MS)
      this.#history.broken('P6 the holder knows first: a deadline precedes the end of an acknowledged TTL', {
        earlyMs,
        sentMs,
        session,
      })
  }
}
