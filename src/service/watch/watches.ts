import type { Principal } from '../../machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../machine/commands/generated.js'
import { limitReached } from '../../machine/commands/refusals.js'
import type { WatchRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CALLER_LEFT, RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { principalOf } from '../access/client-identity.js'
import type { StateReads } from '../requests/state-reads.js'
import type { OpenCall, ServedClients } from '../served-clients.js'
import { Watch } from './watch.js'
import { WatchedName } from './watched-name.js'

/** The watches of all clients, and the names that they watch. */
export class Watches {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  /** By the name, and who may see what of its claims. */
  readonly #names = new Map<string, WatchedName>()
  readonly #countByUser = new Map<string, number>()
  #isReminderDue = false

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
    servedClients.context.attachments.history.onHalfReplaced = () => this.#remindAll()
  }

  /** Each response is made when `put` has written the one before. Never resolves; rejects with a `RefusalError` when the watch ends. */
  readonly watch = async (
    { name, afterRevision }: WatchRequest,
    caller: Caller,
    put: (response: Buffer) => Promise<void>,
  ): Promise<never> => {
    await this.#reads.confirm(caller)
    this.#check(afterRevision)
    return await this.run(caller, (end) => {
      const watched = this.#watched(name, this.#viewerOf(caller))
      const watch = new Watch(this.#servedClients.context, watched, afterRevision, {
        connection: caller.connection,
        put: (response) => {
          // A change of the policy ends the watch, but in a step that may wait behind thousands of others.
          caller.permission.check()
          return put(response)
        },
        onFailed: end,
      })
      return () => {
        watch.stop()
        if (!watched.isWatched) this.#forget(watched)
      }
    })
  }

  /**
   * Counts a watch of any kind in the quota of its user until it ends, and then rejects. `start` begins it, and returns how to
   * stop it. It must not call `end` before it has returned.
   */
  run(
    caller: Caller,
    start: (end: (error: unknown) => void) => () => void,
    terms: Pick<OpenCall, 'needsLeader' | 'onPolicyChanged'> = { needsLeader: false },
  ): Promise<never> {
    return new Promise<never>((_, reject) => {
      this.#checkQuota(caller)
      let isOver = false
      const end = (error: unknown): void => {
        if (isOver) return
        isOver = true
        leave()
        this.#count(caller, -1)
        stop()
        reject(error)
      }
      const leave = this.#servedClients.enter({
        principal: caller.principal,
        ...terms,
        isWatch: true,
        refuse: end,
      })
      this.#count(caller, 1)
      caller.onGone(() => end(CALLER_LEFT))
      const stop = start(end)
    })
  }

  /** In steps, because there may be thousands. If that takes long, one more pass follows. */
  #remindAll(): void {
    if (this.#isReminderDue || this.#names.size === 0) return
    this.#isReminderDue = true
    this.#servedClients.context.workQueue.addEach(this, this.#pass(), (watched) => watched.remind())
  }

  *#pass(): Generator<WatchedName, void> {
    this.#isReminderDue = false
    yield* this.#names.values()
  }

  #watched(name: string, viewer: Principal): WatchedName {
    const key = keyOf(name, viewer)
    const known = this.#names.get(key)
    if (known !== undefined) return known
    const watched = new WatchedName(this.#servedClients.context, name, viewer)
    this.#names.set(key, watched)
    return watched
  }

  #forget(watched: WatchedName): void {
    watched.stop()
    const key = keyOf(watched.name, watched.viewer)
    if (this.#names.get(key) === watched) this.#names.delete(key)
  }

  /** Without access control, all clients see the same. */
  #viewerOf({ principal }: Caller): Principal {
    const { policy } = this.#servedClients.context.replica.machine.access
    return policy.isEnabled ? principalOf(principal) : DEFAULT_PRINCIPAL
  }

  #checkQuota({ principal }: Caller): void {
    const { watches } = this.#servedClients.context.replica.machine.access.rules.quotaOf(principal)
    if (watches === 0 || (this.#countByUser.get(principal.name) ?? 0) < watches) return
    this.#servedClients.refusedWatches++
    throw RefusalError.of(limitReached('watches of this user on one node', watches, 'end some first'))
  }

  #count({ principal: { name } }: Caller, change: 1 | -1): void {
    const count = (this.#countByUser.get(name) ?? 0) + change
    if (count > 0) this.#countByUser.set(name, count)
    else this.#countByUser.delete(name)
  }

  #check(afterRevision: number | undefined): void {
    const { revision } = this.#servedClients.context.replica.machine
    if (afterRevision !== undefined && afterRevision > revision) {
      const message = `after_revision is ${afterRevision}, and the newest revision is ${revision}; start over with the state`
      throw new RefusalError('INVALID', message)
    }
  }
}

function keyOf(name: string, viewer: Principal): string {
  return JSON.stringify([name, viewer.name, ...viewer.roles])
}
