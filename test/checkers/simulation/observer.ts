import { RefusedError, UnreachableError } from '../../../src/client/errors.js'
import type { Connector } from '../../../src/client/ports.js'
import {
  ChangeKind,
  LeaveReason,
  type NameState,
  type WatchResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { Actor } from './actor.js'
import type { ParticipantParts } from './participant.js'

export type ObserverParts = Omit<ParticipantParts, 'checks' | 'story' | 'ttlMs' | 'holdMs'> & {
  readonly names: readonly string[]
}

/** After these the observer continues at another node, or tries again. */
const PASSING: ReadonlySet<string> = new Set(['NO_LEADER', 'STOPPING', 'BUSY', 'PERMISSION_DENIED'])
const WATCH_MS = 1_500
const PAUSE_MS_MAX = 100
const KINDS = {
  [ChangeKind.QUEUED]: 'queued',
  [ChangeKind.GRANTED]: 'granted',
  [ChangeKind.UPDATED]: 'updated',
  [ChangeKind.LEFT]: 'left',
} as const

/**
 * Watches one name at changing nodes, each time from the last revision. Compares all responses with the log:
 * each change must be sent once and in order, and each state must be that of its revision.
 */
export class Observer extends Actor {
  readonly counts = { watched: 0, states: 0 }
  readonly #parts: ObserverParts
  readonly #connector: Connector
  readonly #name: string
  /** Everything up to this revision has been received; undefined: nothing yet. */
  #seenTo: number | undefined

  constructor(parts: ObserverParts) {
    super()
    this.#parts = parts
    this.#connector = parts.network.connector(parts.process)
    this.#name = parts.random.pick(parts.names)
    this.begin(() => this.#live())
  }

  async #live(): Promise<void> {
    const { random, process, log } = this.#parts
    while (!this.isEnding || (this.#seenTo ?? 0) < (log.changesOf(this.#name).at(-1)?.revision ?? 0)) {
      if (random.chance(0.05)) this.#seenTo = undefined
      await this.#watch().catch((error: unknown) => this.#failed(error))
      await new Promise<void>((resolve) =>
        process.clock.after(random.between(0, PAUSE_MS_MAX), () => resolve()),
      )
    }
  }

  async #watch(): Promise<void> {
    const { random, process, addresses } = this.#parts
    const aborter = new AbortController()
    const timer = process.clock.after(random.exponential(WATCH_MS), () => aborter.abort())
    const request = { name: this.#name, afterRevision: this.#seenTo }
    try {
      for await (const part of this.#connector.watch(random.pick(addresses()), request, aborter.signal))
        this.#see(part)
    } finally {
      timer.cancel()
    }
  }

  #failed(error: unknown): void {
    if (error instanceof UnreachableError || (error instanceof RefusedError && PASSING.has(error.code)))
      return
    this.#broken('unexpected error', { error })
  }

  #see({ state, changes, revision }: WatchResponse): void {
    if (state !== undefined) this.#compare(state, revision)
    const from = state === undefined ? this.#seenTo! : revision
    const expected = this.#parts.log
      .changesOf(this.#name)
      .filter((change) => change.revision > from && change.revision <= revision)
      .map((change) => `${change.revision} ${change.kind} ${change.claim.id} ${change.reason}`)
    const received = changes.map(
      ({ revision, kind, claim, reason }) =>
        `${revision} ${KINDS[kind as keyof typeof KINDS]} ${claim!.id} ${reasonText(reason)}`,
    )
    if (received.join() !== expected.join())
      this.#broken('not each change, once and in order', { from, revision, received, expected })
    this.counts.watched += changes.length
    this.#seenTo = revision
  }

  /** The changes up to the revision must lead to this state. */
  #compare(state: NameState, revision: number): void {
    this.counts.states++
    const present = new Map<number, string>()
    for (const { revision: changedAt, kind, claim } of this.#parts.log.changesOf(this.#name)) {
      if (changedAt > revision) break
      if (kind === 'left') present.delete(claim.id)
      else present.set(claim.id, `${claim.id} ${claim.token ?? 0} ${claim.data}`)
    }
    const shown = [...state.holders, ...state.members, ...state.waiters]
    const received = shown.map(({ id, token, data }) => `${id} ${token} ${data}`)
    const expected = [...present.values()]
    // Changes before revision 0 are not known here.
    if (revision > 0 && received.sort().join() !== expected.sort().join() && this.#isKnown(shown))
      this.#broken('a state that never existed', { revision, received, expected })
  }

  #isKnown(shown: readonly { readonly id: number }[]): boolean {
    const known = new Set(this.#parts.log.changesOf(this.#name).map(({ claim }) => claim.id))
    return shown.every(({ id }) => known.has(id))
  }

  #broken(what: string, facts: Record<string, unknown>): void {
    const { history, process } = this.#parts
    history.broken(`watch: ${what}`, { observer: process.name, name: this.#name, ...facts })
  }
}

/** In the terms of the machine. */
function reasonText(reason: LeaveReason): string {
  if (reason === LeaveReason.UNSPECIFIED) return ''
  return reason === LeaveReason.STORED_RESULT ? 'storedResult' : LeaveReason[reason].toLowerCase()
}
