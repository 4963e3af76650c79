import { LockkeeperError } from '../../../src/client/errors.js'
import type { Keeper } from '../../../src/client/keeper.js'
import type { ChangeEvent, StateEvent } from '../../../src/client/reading/watch.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { History } from './history.js'
import type { LogModel } from './log-model.js'

export interface KeeperWatcherParts {
  readonly process: Process
  readonly name: string
  readonly log: LogModel
  readonly history: History
  /** Undefined if there is none at the moment. */
  readonly connected: () => Promise<Keeper | undefined>
  /** No node that its keeper knows could be used. */
  readonly onNotConnected: () => void
  /** An event has been received. */
  readonly onSeen: (kind: 'change' | 'state' | 'gap') => void
}

/** Errors that may end a watch when there are faults. */
const EXPECTED: ReadonlySet<string> = new Set(['NOT_CONNECTED', 'CLOSED', 'PERMISSION_DENIED'])

const AGAIN_MS = 100

/**
 * Watches one name as a program would, with its keeper, and continues from the last revision whenever it has to start again. Its events
 * are compared with the log: every change of the name must be there, in order, unless a gap is reported.
 */
export class KeeperWatcher {
  readonly #parts: KeeperWatcherParts
  /** Everything up to this revision has been seen. */
  #revision: number | undefined
  #ending = false

  constructor(parts: KeeperWatcherParts) {
    this.#parts = parts
    void this.#observe()
  }

  /** It has seen all changes. */
  get isUpToDate(): boolean {
    return (
      this.#revision !== undefined &&
      this.#revision >= (this.#parts.log.changesOf(this.#parts.name).at(-1)?.revision ?? 0)
    )
  }

  finish(): void {
    this.#ending = true
  }

  async #observe(): Promise<void> {
    const { process, connected } = this.#parts
    while (!this.#ending) {
      const keeper = await connected()
      if (keeper !== undefined) await this.#watch(keeper)
      await new Promise<void>((resolve) => void process.clock.after(AGAIN_MS, resolve))
    }
  }

  async #watch(keeper: Keeper): Promise<void> {
    const { name, process, history, onSeen } = this.#parts
    try {
      const options = this.#revision === undefined ? {} : { afterRevision: this.#revision }
      for await (const seen of keeper.watch(name, { ...options, onOutage: this.#parts.onNotConnected })) {
        history.note(process.name, `sees ${seen.kind} of ${name} at ${seen.revision}`)
        if (seen.kind === 'state') this.#checkState(seen)
        else this.#checkChange(seen)
        this.#revision = seen.revision
        onSeen(seen.kind !== 'state' ? 'change' : seen.gap ? 'gap' : 'state')
      }
    } catch (error) {
      if (!(error instanceof LockkeeperError) || !EXPECTED.has(error.code))
        return history.broken('watch: unexpected error', { client: process.name, error })
      history.note(process.name, `can't watch ${name}: ${error.code}`)
      if (error.code === 'NOT_CONNECTED') this.#parts.onNotConnected()
    }
  }

  #checkChange(seen: ChangeEvent): void {
    const next = this.#parts.log
      .changesOf(this.#parts.name)
      .find(({ revision }) => revision > (this.#revision ?? 0))
    if (next === undefined || next.revision !== seen.revision)
      return this.#broken('not the next one', { seen, next })
    const received = [seen.kind, seen.claim.id, seen.claim.token, seen.claim.data, seen.reason]
    const expected = [next.kind, next.claim.id, next.claim.token ?? 0, next.claim.data, next.reason]
    if (received.some((it, k) => it !== expected[k])) this.#broken('not what took effect', { seen, next })
  }

  /** The content of states is checked by `Observer`. */
  #checkState({ gap, revision }: StateEvent): void {
    if (gap !== (this.#revision !== undefined))
      this.#broken('a gap is not reported, or reported although there is none', { gap })
    if (revision < (this.#revision ?? 0))
      this.#broken('an outdated state', { revision, seen: this.#revision })
  }

  #broken(what: string, details: object): void {
    const { history, process, name } = this.#parts
    history.broken(`watch: ${what}`, { client: process.name, name, ...details })
  }
}
