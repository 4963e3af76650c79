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

export class Watches {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  readonly #names = new Map<string, WatchedName>()
  readonly #countByUser = new Map<string, number>()
  #isReminderDue = false

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
    servedClients.context.attachments.history.onHalfReplaced = () => this.#remindAll()
  }

  /**
   * Makes each response only after `put` has written the previous one. Never resolves, and rejects with a
   * `RefusalError` when the watch ends.
   */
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
          // Check before each response, because the step that ends the watch after a policy change may wait
          // behind thousands of others.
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
   * Runs a watch of any kind within its user's quota, and rejects when the watch ends. `start` begins the
   * watch and returns a function that stops it. `start` must not call `end` synchronously.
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

  /**
   * Has the current revision sent to the watchers of all names, in steps, because there may be thousands. A
   * call during a pass causes one more pass.
   */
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

  /** Without access control, all clients share one viewer, and so share cached responses. */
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
