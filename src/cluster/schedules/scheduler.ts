import type { Logger } from 'pino'
import type { NodeId } from '../../../raft/index.js'
import type { ScheduleAdvance } from '../../machine/commands/command.js'
import { LIMITS } from '../../machine/commands/limits.js'
import type { Moment } from '../../machine/records/generated.js'
import type { Timer } from '../../platform/clock.js'
import type { AppliedEntry } from '../../replica/applier.js'
import type { WallClockItem } from '../../replica/ports/transport.js'
import type { Proposals } from '../../replica/proposals/proposals.js'
import type { Replica } from '../../replica/replica.js'
import { Agenda } from './agenda.js'
import { CLOCK_REPORT_MS, VoterClocks, type VoterClocksParts } from './voter-clocks.js'

export interface SchedulerParts extends VoterClocksParts {
  readonly replica: Pick<Replica, 'status' | 'machine' | 'clusterNow' | 'clockLagMs'>
  readonly proposals: Pick<Proposals, 'proposeAsLeader'>
  readonly logger: Logger
}

/** The leader sets the state machine's wall clock again when it is off by more than this. */
const CLOCK_ERROR_MS_MAX = 1_000
const NEVER = Number.POSITIVE_INFINITY

interface SchedulingTerm {
  readonly term: number
  readonly sinceMs: number
  readonly agenda: Agenda
  /**
   * True while a command is in flight. Only one is, so that a backlog of schedules does not crowd out
   * clients.
   */
  isProposing: boolean
  /** The wall clock minus this node's monotonic clock, as of the last review of the whole agenda. */
  reviewedOffsetMs: number
  /**
   * The wall clock's offset from the monotonic clock, plus `clockLagMs`, when the machine's clock was last
   * set. `NEVER` makes the leader set it again.
   */
  loggedOffsetMs: number
  loggedDoubtMs: number
}

/**
 * Followers report their time of day to the leader. The leader sets the state machine's wall clock, and
 * proposes the commands that advance due schedules.
 */
export class Scheduler {
  readonly #parts: SchedulerParts
  readonly #clocks: VoterClocks
  #leadership: SchedulingTerm | undefined
  #reported = { term: 0, leader: 0, atMs: Number.NEGATIVE_INFINITY }
  #timer: Timer | undefined
  #wakeMs = NEVER
  #isTurnDue = false
  #isStopped = false

  constructor(parts: SchedulerParts) {
    this.#parts = parts
    this.#clocks = new VoterClocks(parts)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  onStatus(): void {
    if (this.#parts.replica.status.role !== 'leader') this.#clocks.forget()
    this.#turnSoon()
  }

  /**
   * Logs the time again if the last entry is old. A peer that applies that entry only now would take its time
   * for the present.
   */
  onConnected(): void {
    const { replica } = this.#parts
    if (this.#leadership !== undefined && replica.clusterNow() - replica.machine.at > CLOCK_ERROR_MS_MAX)
      this.#leadership.loggedOffsetMs = NEVER
  }

  onReceived(from: NodeId, item: WallClockItem): void {
    this.#clocks.onReceived(from, item)
    this.#turnSoon()
  }

  onApplied(applied: AppliedEntry): void {
    const isWaking = this.#timer === undefined && this.#parts.replica.machine.rules.hasSchedules
    if (this.#leadership?.agenda.onApplied(applied) || isWaking) this.#turnSoon()
  }

  #turnSoon(): void {
    if (this.#isTurnDue || this.#isStopped) return
    this.#isTurnDue = true
    this.#parts.clock.soon(() => {
      this.#isTurnDue = false
      this.#turn()
    })
  }

  #turn(): void {
    const { replica, clock } = this.#parts
    if (this.#isStopped || !replica.machine.rules.hasSchedules) return
    const leadership = this.#currentLeadership()
    // A late wakeup means that the process stalled, so the cluster time has fallen behind. Log the wall clock
    // again before the requests that waited in the sockets.
    if (leadership !== undefined && clock.nowMs() - this.#wakeMs > CLOCK_ERROR_MS_MAX)
      leadership.loggedOffsetMs = NEVER
    const sleepMs = Math.min(
      leadership === undefined ? this.#follow() : this.#lead(leadership),
      CLOCK_REPORT_MS,
    )
    this.#wakeMs = clock.nowMs() + Math.max(0, sleepMs)
    this.#timer?.cancel()
    this.#timer = clock.after(sleepMs, () => this.#turn(), true)
  }

  #currentLeadership(): SchedulingTerm | undefined {
    const { replica, clock, logger } = this.#parts
    const { serving, term } = replica.status
    if (!serving) this.#leadership = undefined
    else if (this.#leadership?.term !== term) {
      const agenda = new Agenda(replica.machine, clock, logger)
      this.#leadership = {
        term,
        sinceMs: clock.nowMs(),
        agenda,
        isProposing: false,
        reviewedOffsetMs: NEVER,
        loggedOffsetMs: NEVER,
        loggedDoubtMs: 0,
      }
    }
    return this.#leadership
  }

  /** Reports the time to the leader. Like `#lead`, returns how long to sleep, in ms. */
  #follow(): number {
    const { term, leader } = this.#parts.replica.status
    const nowMs = this.#parts.clock.nowMs()
    const isKnown = this.#reported.term === term && this.#reported.leader === leader
    if (!isKnown || nowMs - this.#reported.atMs >= CLOCK_REPORT_MS / 2) {
      this.#clocks.report()
      this.#reported = { term, leader, atMs: nowMs }
    }
    return CLOCK_REPORT_MS
  }

  #lead(leadership: SchedulingTerm): number {
    const { replica, clock } = this.#parts
    const { agenda, sinceMs, loggedOffsetMs } = leadership
    const reading = this.#clocks.read(loggedOffsetMs === NEVER && clock.nowMs() - sinceMs < CLOCK_REPORT_MS)
    if (reading === undefined) return CLOCK_REPORT_MS
    const { wallMs } = reading
    const doubtMs = replica.machine.rules.keepsClockDoubt ? reading.doubtMs : 0
    const now = { wallMs, at: replica.clusterNow(), doubtMs }
    const offsetMs = wallMs - clock.nowMs()
    if (Math.abs(offsetMs - leadership.reviewedOffsetMs) > CLOCK_ERROR_MS_MAX) {
      leadership.reviewedOffsetMs = offsetMs
      agenda.reviewAll()
    }
    const isReviewed = agenda.review(now)
    const due = leadership.isProposing ? undefined : agenda.takeDue(now, LIMITS.advancedSchedulesMax)
    const errorsMs = [offsetMs + replica.clockLagMs - loggedOffsetMs, doubtMs - leadership.loggedDoubtMs]
    const isWrong = errorsMs.some((errorMs) => Math.abs(errorMs) > CLOCK_ERROR_MS_MAX)
    if (due !== undefined && (due.length > 0 || isWrong)) {
      leadership.loggedOffsetMs = offsetMs + replica.clockLagMs
      leadership.loggedDoubtMs = doubtMs
      this.#propose(leadership, now, due)
    }
    if (!isReviewed) return 0
    return leadership.isProposing ? CLOCK_REPORT_MS : agenda.nextMs - wallMs
  }

  #propose(
    leadership: SchedulingTerm,
    { wallMs, doubtMs }: Moment,
    schedules: readonly ScheduleAdvance[],
  ): void {
    leadership.isProposing = true
    const onReply = (): void => {
      leadership.isProposing = false
      this.#turnSoon()
    }
    this.#parts.proposals.proposeAsLeader(
      { op: 'advanceSchedules', wallMs, schedules, doubtMs },
      { isGone: false, onReply },
    )
  }
}
