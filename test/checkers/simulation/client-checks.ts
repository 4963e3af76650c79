import type { ReleaseOutcome } from '../../../src/client/handles/held.js'
import type { Lock } from '../../../src/client/primitives/locks/lock.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import type { AttachRequest, AttachResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { History } from './history.js'
import { type LoggedClaim, type LogModel, nameState } from './log-model.js'
import { RenewalChecks } from './renewal-checks.js'

interface Handle {
  readonly lock: Lock
  readonly owner: Process
}

/** The state of a name, from a node or from the client. */
interface ShownName {
  readonly name: string
  readonly holders: readonly { readonly token: number }[]
  readonly waiters: readonly { readonly label: string }[]
}

/** Compares what clients were sent, and what they assume, with the log at that moment: P5, P6, P8, P9. */
export class ClientChecks {
  readonly counts = { renewedInBatch: 0, overdue: 0 }
  readonly #world: SimulatedWorld
  readonly #log: LogModel
  readonly #history: History
  /** Handles that have not reported their end. */
  readonly #handles = new Set<Handle>()
  /** The true time until which each name must stay ungranted, because its holder has reached a maximum hold. */
  readonly #delayedUntilMs = new Map<string, number>()
  readonly #hellos = new WeakMap<object, number>()
  readonly #renewals = new WeakMap<object, Map<number, number>>()
  readonly #sessionOf = new WeakMap<object, number>()
  readonly renewals: RenewalChecks

  constructor(world: SimulatedWorld, log: LogModel, history: History) {
    this.#world = world
    this.#log = log
    this.#history = history
    this.renewals = new RenewalChecks(world, log, history)
  }

  /** The processes that assume to hold something. */
  get holders(): Process[] {
    return [...this.#handles].map(({ owner }) => owner)
  }

  // ---- P6: what clients assume to hold

  /** A `lock()` call resolved. */
  granted(owner: Process, label: string, lock: Lock): void {
    const claim = this.#log.byToken.get(lock.token)
    if (claim === undefined || claim.label !== label)
      this.#history.broken('P5 exactly once: a grant that is not in the log', {
        label,
        token: lock.token,
        claim,
      })
    const handle: Handle = { lock, owner }
    this.#handles.add(handle)
    lock.onStateChange((state) => {
      if (state === 'lost' || state === 'released') this.#handles.delete(handle)
    })
    for (const name of lock.names) this.#checkAlone(handle, name)
  }

  /** This lock has a maximum hold, after which its work has the lock delay to end. */
  limited(lock: Lock, lockDelayMs: number): void {
    lock.signal.addEventListener('abort', () => {
      if (lock.signal.reason.maxHoldMs === undefined) return
      this.counts.overdue++
      this.#delayedUntilMs.set(lock.name, this.#world.nowMs + lockDelayMs)
    })
  }

  /** The log has just granted this claim, on the first node that has applied the entry. */
  passedOn(claim: LoggedClaim): void {
    for (const name of claim.names) {
      const earlyMs = (this.#delayedUntilMs.get(name) ?? 0) - this.#world.nowMs
      if (earlyMs > 0)
        this.#history.broken('P6 the holder knows first: a maximum hold keeps its lock delay', {
          earlyMs,
          claim,
        })
    }
    for (const handle of this.#handles) {
      if (handle.lock.token === claim.token || !handle.owner.awake) continue
      for (const name of handle.lock.names) if (claim.names.includes(name)) this.#tooLate(handle, name, claim)
    }
  }

  /** A client that had been stopped continues: the first time it reads its clock, it knows what it has lost. */
  awoke(owner: Process): void {
    for (const handle of [...this.#handles])
      if (handle.owner === owner) for (const name of handle.lock.names) this.#checkAlone(handle, name)
  }

  dead(owner: Process): void {
    for (const handle of [...this.#handles]) if (handle.owner === owner) this.#handles.delete(handle)
  }

  #checkAlone(handle: Handle, name: string): void {
    for (const claim of this.#log.holders(name)) {
      if (claim.token === handle.lock.token) continue
      const { state } = handle.lock
      if (state === 'held' || state === 'unsure') this.#tooLate(handle, name, claim)
    }
  }

  #tooLate({ lock, owner }: Handle, name: string, next: object): void {
    this.#history.broken('P6 the holder knows first', {
      name,
      holder: owner.name,
      token: lock.token,
      state: lock.state,
      aborted: lock.signal.aborted,
      next,
    })
  }

  // ---- P5 and P8: what was acknowledged

  released(label: string, token: number, outcome: ReleaseOutcome): void {
    const claim = this.#log.byToken.get(token)
    // The client also reports the claims of a session that it has closed as released.
    const hasEnded = claim !== undefined && (claim.end !== undefined || this.#log.hasEnded(claim))
    if (outcome === 'released' && !hasEnded)
      this.#history.broken('P5 exactly once: a release was acknowledged that is not in the log', {
        label,
        claim,
      })
  }

  /** After a while without faults: calls that ended without a lock must have left no claim. */
  leftBehind(labels: Iterable<string>): LoggedClaim | undefined {
    for (const label of labels) {
      const claim = this.#log.byLabel.get(label)
      if (claim !== undefined && claim.end === undefined) return claim
    }
    return undefined
  }

  // ---- P9: what readers were shown

  /** `askedIndex`: the newest entry applied anywhere when the request was made. */
  read(askedIndex: number, shown: ShownName): void {
    const state = nameState(
      shown.holders.map(({ token }) => token),
      shown.waiters.map(({ label }) => label),
    )
    const versions = this.#log.versions.get(shown.name) ?? []
    const before = versions.filter(({ index }) => index <= askedIndex).at(-1)?.state ?? nameState([], [])
    const during = versions.filter(({ index }) => index > askedIndex).map((version) => version.state)
    const isCut = shown.waiters.length === LIMITS.claimsShownMax
    const isShown = (version: string): boolean => version === state || (isCut && version.startsWith(state))
    if (![before, ...during].some(isShown))
      this.#history.broken('P9 linearizable reads', { name: shown.name, shown: state, before, during })
  }

  // ---- P7: when renewals were sent, as seen by the network

  sent(connection: object, { hello, requests }: AttachRequest): void {
    if (hello !== undefined) this.#hellos.set(connection, this.#world.nowMs)
    for (const { operation, seq } of requests) {
      if (operation?.$case !== 'keepAlive') continue
      const renewals = this.#renewals.get(connection) ?? new Map<number, number>()
      this.#renewals.set(connection, renewals.set(seq, this.#world.nowMs))
    }
  }

  received(connection: object, { welcome, replies: answers }: AttachResponse): void {
    if (welcome?.session !== undefined) {
      this.#sessionOf.set(connection, welcome.session.id)
      this.#acknowledged(connection, this.#hellos.get(connection))
    }
    for (const { slot, seq, result } of answers) {
      if (slot !== 0 || result?.$case !== 'keepAlive') continue
      this.#acknowledged(connection, this.#renewals.get(connection)?.get(seq))
    }
  }

  renewedInBatch(session: number, sentMs: number): void {
    this.counts.renewedInBatch++
    this.renewals.acknowledged(session, sentMs)
  }

  #acknowledged(connection: object, sentMs: number | undefined): void {
    const session = this.#sessionOf.get(connection)
    if (session !== undefined && sentMs !== undefined) this.renewals.acknowledged(session, sentMs)
  }
}
