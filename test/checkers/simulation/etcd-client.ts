import { asEtcdError, WAITER_GONE } from '../../../src/gateway/etcd/etcd-error.js'
import { grantLease, renewLease, revokeLease } from '../../../src/gateway/etcd/leases.js'
import { lock, unlock } from '../../../src/gateway/etcd/lock-service.js'
import { Actor } from './actor.js'
import type { CallerParts } from './caller.js'
import { lockByRecipe, type RecipeParts, recipeKey, repeated } from './etcd-recipe.js'
import { SimulatedKeyCore } from './key-core.js'
import type { Seams } from './options.js'

/** Where participants use priorities, steals, cooldowns, suspensions, shared claims and successors. */
export const ETCD_NAMES = ['lock/a', 'lock/b', 'leader/a', 'cron/a']

const PAUSE_MS = 80
const RENEWAL_MS = 500
/** Without faults, in renewals: until a waiter whose key is granted must have noticed, and until others give up. */
const WOKEN_WITHIN = 12
const GIVES_UP_AFTER = 4

/** A lease, with one lock after the other. */
interface EtcdSession {
  readonly lease: string
  isOpen: boolean
  /** Its process is as good as frozen: it waits on while its lease runs out. */
  isNeglected: boolean
  waiting:
    | { readonly name: string; readonly abort: AbortController; looks: number; grantedLooks: number }
    | undefined
}

/**
 * A client of etcd, together with the logic of the adapter. It contends for the names of native clients, by the recipe of
 * the Go client or through the Lock service. Whenever it believes that it holds a name, the machine must have granted it.
 */
export class EtcdClient extends Actor {
  readonly #parts: CallerParts
  readonly #core: SimulatedKeyCore

  constructor(parts: CallerParts, { shownKeys }: Pick<Seams, 'shownKeys'>) {
    super()
    this.#parts = parts
    this.#core = new SimulatedKeyCore(parts, shownKeys)
    this.begin(() => this.#live())
  }

  async #live(): Promise<void> {
    const { random } = this.#parts
    while (!this.isEnding) {
      const granted = await this.#tried(grantLease(this.#core, { id: '0', ttl: '2' }))
      if (granted !== undefined) await this.#useLease(granted.id)
      await this.#pause(random.exponential(PAUSE_MS))
    }
  }

  async #useLease(lease: string): Promise<void> {
    const { random, names } = this.#parts
    const session: EtcdSession = { lease, isOpen: true, isNeglected: false, waiting: undefined }
    void this.#renew(session)
    // After an error the same session locks again, and may find its key.
    for (let locks = random.integer(1, 6), name = random.pick(names); locks > 0 && !this.isEnding; locks--)
      if (await this.#lockAndUnlock(session, name)) name = random.pick(names)
    session.isOpen = false
    await this.#tried(revokeLease(this.#core, { id: lease, keys: false }))
  }

  /** False if it was not granted. */
  async #lockAndUnlock(session: EtcdSession, name: string): Promise<boolean> {
    const { random, holdMs, process, log } = this.#parts
    const abort = new AbortController()
    const kind = random.pick(['mutex', 'mutex', 'election', 'service'] as const)
    const parts: RecipeParts = {
      core: this.#core,
      name,
      lease: session.lease,
      signal: abort.signal,
      pause: () => this.#pause(PAUSE_MS),
      onWaiting: (key) =>
        log.saw(key.endsWith('/!') ? 'etcd: waited for the gate' : 'etcd: waited for a key'),
    }
    const limit = process.clock.after(random.pick([50, 300, 300, 1_000, 60_000]), () => abort.abort())
    session.isNeglected ||= random.chance(0.1)
    session.waiting = { name, abort, looks: 0, grantedLooks: 0 }
    const revision = await this.#tried(kind === 'service' ? lockByService(parts) : lockByRecipe(parts, kind))
    session.waiting = undefined
    limit.cancel()
    if (revision !== undefined) {
      this.#checkGranted(parts, kind, revision)
      await this.#pause(random.exponential(holdMs))
    }
    if (revision !== undefined || random.chance(0.5))
      await this.#tried(unlock(this.#core, { key: recipeKey(parts) }))
    return revision !== undefined
  }

  /**
   * At that revision its key was the newest grant of the name, and had not ended. So the revision is a fencing token. Members of a group
   * don't count: they are granted next to any holder.
   */
  #checkGranted({ name, lease }: RecipeParts, kind: string, revision: number): void {
    const { log, history } = this.#parts
    const changes = log.changesOf(name).filter((change) => change.revision <= revision)
    const grant = changes
      .filter(({ kind, claim }) => kind === 'granted' && claim.mode.kind !== 'member')
      .at(-1)
    if (
      grant === undefined ||
      grant.claim.queueKey !== BigInt(lease).toString(16) ||
      !this.#holds(name, lease, revision)
    )
      history.broken('P1 exclusion: an etcd client believes that it holds what was not granted to it', {
        ...{ name, lease, kind, revision, grant },
      })
    log.saw(`etcd: granted by ${kind}`)
  }

  #holds(name: string, lease: string, atRevision: number): boolean {
    const key = BigInt(lease).toString(16)
    const own = this.#parts.log
      .changesOf(name)
      .filter(({ claim, revision }) => claim.queueKey === key && revision <= atRevision)
    const newest = own.at(-1)
    return newest !== undefined && newest.kind !== 'left' && newest.claim.token !== undefined
  }

  async #renew(session: EtcdSession): Promise<void> {
    for (await this.#pause(RENEWAL_MS); session.isOpen; await this.#pause(RENEWAL_MS)) {
      if (this.isEnding) void this.#checkWoken(session)
      if (!session.isNeglected) await this.#tried(renewLease(this.#core, { id: session.lease, keys: false }))
    }
  }

  async #checkWoken({ lease, waiting }: EtcdSession): Promise<void> {
    if (waiting === undefined) return
    const { name, abort } = waiting
    if (!this.#holds(name, lease, Number.POSITIVE_INFINITY)) {
      if (++waiting.looks > GIVES_UP_AFTER) abort.abort()
    } else if (++waiting.grantedLooks > WOKEN_WITHIN) {
      if (await this.#core.isWatchStranded()) return abort.abort()
      this.#parts.history.broken('P4 no lost wakeup: an etcd client waits for a lock that it has', {
        name,
        lease,
      })
    }
  }

  /** Undefined if the client gets an error. */
  async #tried<T>(call: Promise<T>): Promise<T | undefined> {
    try {
      return await call
    } catch (error) {
      if (asEtcdError(error) === undefined)
        this.#parts.history.broken('etcd adapter: unexpected error', { error })
      if (error === WAITER_GONE) this.#parts.log.saw('etcd: a waiter has lost its key')
      return undefined
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.process.clock.after(ms, resolve))
  }
}

/** As the client for Java does it. */
async function lockByService(parts: RecipeParts): Promise<number> {
  const request = { name: Buffer.from(parts.name), lease: parts.lease, value: Buffer.alloc(0) }
  const { header } = await repeated(parts, () => lock(parts.core, request, parts.signal))
  return header!.revision
}
