import type { FinishRequest, SessionState } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { Route } from './connection/route.js'
import { KeeperClosedError, type LockkeeperError, RefusedError } from './errors.js'
import { type KeeperEvent, logEvent } from './events.js'
import type { Held } from './handles/held.js'
import { isRecorded } from './handles/operations.js'
import { assertKnown } from './known-options.js'
import { assertFunction, type ConnectSettings } from './options.js'
import type { Ports } from './ports.js'
import { acquire, awaitGrant, heldOf, type SendClaim } from './primitives/acquire.js'
import type { ClientContext } from './primitives/context.js'
import { Election } from './primitives/elections/election.js'
import { Barrier } from './primitives/groups/barrier.js'
import { CountDown } from './primitives/groups/count-down.js'
import { Group } from './primitives/groups/group.js'
import { adoptLock, exportLock } from './primitives/locks/handoff.js'
import {
  forceRelease,
  type HolderOptions,
  type InterventionOptions,
  requestRelease,
  resize,
  resume,
  type SuspendOptions,
  suspend,
} from './primitives/locks/interventions.js'
import {
  HeldLock,
  type Lock,
  type LockOptions,
  runAndRelease,
  toLockRequest,
  tryLock,
  type WaitingLockOptions,
  waitForLock,
} from './primitives/locks/lock.js'
import { type LockAnyOptions, toAnyRequest } from './primitives/locks/lock-any.js'
import { Mutex } from './primitives/locks/mutex.js'
import { Semaphore, type SemaphoreOptions } from './primitives/locks/semaphore.js'
import type { Jsonified } from './primitives/once/jsonified.js'
import { type OnceOptions, once } from './primitives/once/once.js'
import { withRetries } from './primitives/retry.js'
import { type HostOffer, OFFER_RUN, OfferedRun } from './primitives/schedules/offered-run.js'
import { Schedule, type ScheduleOptions } from './primitives/schedules/schedule.js'
import { ScheduleNames } from './primitives/schedules/schedule-names.js'
import type { ScheduledRun } from './primitives/schedules/scheduled-job.js'
import type { ClaimInfo, NameInfo, NodeInfo } from './reading/info.js'
import { type ClaimList, Reader } from './reading/reads.js'
import type { WatchEvent, WatchOptions } from './reading/watch.js'
import { Watcher } from './reading/watcher.js'
import { RepeatedFailure } from './reports/repeated-failure.js'
import { type TroubleReport, WARNING_CODES } from './reports/report.js'
import { Escrow } from './session/escrow.js'
import { ClientSession } from './session/session.js'
import type { CloseOptions } from './shutdown/close-options.js'
import { SHUTDOWN } from './shutdown/closing-keeper.js'
import { Shutdown } from './shutdown/shutdown.js'
import { type AcquireEvent, AcquireListeners } from './work/acquire-listeners.js'

/** The state of a keeper's session at this moment. */
export interface SessionInfo {
  /** The id of the session; 0 until it is open. */
  readonly id: number
  readonly state: 'held' | 'unsure' | 'lost'
  readonly ttlMs: number
  /** The session is lost after this many ms, unless a renewal is acknowledged. */
  readonly remainingMs: number
  /** Whether a request has yet to be answered, such as one that waits in a queue. */
  readonly isWaiting: boolean
  /** The node that the session is attached to, if any. */
  readonly nodeId: number | undefined
  readonly address: string | undefined
}

const NO_SESSION = {
  id: 0,
  state: 'unsure',
  remainingMs: 0,
  isWaiting: false,
  nodeId: undefined,
  address: undefined,
} as const

/**
 * A program's connection to the cluster. It renews one session. If that is lost, so are its locks, and the
 * next `lock()` opens a new one. While its session is open, a keeper keeps the process running until
 * `close()`.
 */
export class Keeper implements AsyncDisposable {
  readonly #ports: Ports
  readonly #settings: ConnectSettings
  readonly #route: Route
  readonly #reader: Reader
  readonly #context: ClientContext
  readonly #eventListeners = new Set<(event: KeeperEvent) => void>()
  #reportListeners: Set<(report: TroubleReport) => void> | undefined
  readonly #acquireListeners: AcquireListeners
  readonly #shutdown: Shutdown
  #scheduleNames: ScheduleNames | undefined
  #session: ClientSession | undefined

  /** Use `connect()` instead. Begins to open a session at once, unless `lazy` is set: see `opened()`. */
  constructor(ports: Ports, addresses: readonly string[], settings: ConnectSettings) {
    this.#ports = ports
    this.#settings = settings
    this.#route = new Route(addresses)
    const { connectTimeoutMs, logger } = settings
    if (logger !== undefined) this.onEvent((event) => logEvent(logger, event))
    const address = () => this.#session?.address
    this.#acquireListeners = new AcquireListeners(
      ports.clock,
      settings.traceParent && ((name) => this.#traceParentOf(name)),
    )
    this.#reader = new Reader(ports, this.#route, connectTimeoutMs, address)
    const shutdown = new Shutdown(ports, {
      session: () => this.#session?.shutdown,
      stopReading: () => this.#reader.close(),
      report: (report) => this.#report(report),
      onClosed: () => this.#emit({ kind: 'closed' }),
    })
    this.#shutdown = shutdown
    this.#context = {
      shutdown,
      clock: ports.clock,
      random: ports.random,
      secret: ports.secret ?? ports.random,
      connectTimeoutMs,
      ttlMs: settings.ttlMs,
      acquire: (Handle, request, waiting) => {
        request.traceParent = settings.traceParent?.() ?? ''
        const attempt = () => acquire(this.#currentSession(), Handle, request, waiting)
        const { names } = request
        return this.#acquireListeners.observe(
          names,
          waiting.retries === undefined ? attempt() : withRetries(this.#context, names, waiting, attempt),
        )
      },
      escrow: (hello) => {
        shutdown.closed.throwIfAborted()
        return new Escrow(ports, this.#route, hello, connectTimeoutMs, shutdown.closed)
      },
      perform: (operation) => this.#currentSession().perform(operation),
      finish: (request, after) => this.#finish(request, after),
      report: (report) => this.#report(report),
      get: (name) => this.#reader.get(name),
      claims: (name, list) => this.#reader.claims(name, list),
      watch: (name, options) =>
        new Watcher(ports, this.#route, connectTimeoutMs, address, shutdown.closed).watch(
          name,
          options,
          new RepeatedFailure(this.#context, 'failingWatch', name),
        ),
    }
    if (!settings.lazy) this.#session = this.#openSession()
  }

  /**
   * Resolves when the session is open. Rejects with a `ConnectError`, or the cluster's refusal. With `lazy`,
   * it first opens a session if there is no live one.
   */
  async opened(): Promise<void> {
    const mayOpen = this.#settings.lazy && this.#shutdown.takesCalls
    await (mayOpen || this.#session === undefined ? this.#currentSession() : this.#session).opened
  }

  get session(): SessionInfo {
    if (this.#session === undefined) return { ...NO_SESSION, ttlMs: this.#settings.ttlMs }
    const { id, ttlMs, isWaiting, nodeId, address } = this.#session
    const state = this.#session.leaseState()
    const remainingMs = state === 'lost' ? 0 : Math.max(0, this.#session.deadlineInMs)
    return { id, state, ttlMs, remainingMs, isWaiting, nodeId, address }
  }

  /**
   * Acquires one name, or several at once, and waits in their queues if necessary. A rejection leaves no
   * claim behind. The call rejects with:
   *
   * - a `LockTimeoutError` after `waitMs`;
   * - the reason of `signal`;
   * - a `SessionLostError` if the session is lost meanwhile;
   * - a `ConnectError` if no node is reached within `waitMs`, or within `connectTimeoutMs` for a new session;
   * - a `RefusedError` otherwise.
   */
  lock(
    names: string | readonly string[],
    options: LockOptions & { readonly ifAvailable: true },
  ): Promise<Lock | null>
  lock(
    names: string | readonly string[],
    options?: LockOptions & { readonly ifAvailable?: false },
  ): Promise<Lock>
  lock(names: string | readonly string[], options?: LockOptions): Promise<Lock | null>
  async lock(names: string | readonly string[], options: LockOptions = {}): Promise<Lock | null> {
    return heldOf(await this.#context.acquire(HeldLock, toLockRequest(names, options), options))
  }

  /**
   * Like `lock()`, but resolves with `null` if the lock is not free now, or after `waitMs`. It still rejects
   * if the cluster does not reply.
   */
  async tryLock(names: string | readonly string[], options: WaitingLockOptions = {}): Promise<Lock | null> {
    return await tryLock(this.#context, names, options)
  }

  /**
   * Locks the first `count` free names out of up to 128, each with its own handle and token. Resolves with
   * fewer locks, or none, if fewer are free. It never waits in a queue or overtakes a waiter. Rejects as
   * `tryLock()` does, and then holds nothing.
   */
  async tryLockAny(names: readonly string[], options: LockAnyOptions = {}): Promise<Lock[]> {
    const request = { ...toAnyRequest(names, options), traceParent: this.#settings.traceParent?.() ?? '' }
    const session = this.#currentSession()
    const send: SendClaim<Lock[]> = (handlers, limit) =>
      session.acquisitions.acquireAny(HeldLock, request, handlers, limit)
    return heldOf(
      await this.#acquireListeners.observe(request.names, awaitGrant(session, send, request, options)),
    )!
  }

  /**
   * Runs `work` while holding the lock, and releases it. Rejects as `lock()` does (outcome `notDone`), or
   * with what `work` throws (`unknown`).
   *
   * If `work` returns but the lock was lost before its release was confirmed, the work may have overlapped
   * with another holder's. The call then rejects with a `LockLostError` that has the outcome `done` and the
   * `result`. `waitForRelease: false` skips the wait for that confirmation.
   */
  withLock<T>(names: string | readonly string[], work: (lock: Lock) => T | Promise<T>): Promise<T>
  withLock<T>(
    names: string | readonly string[],
    options: WaitingLockOptions,
    work: (lock: Lock) => T | Promise<T>,
  ): Promise<T>
  async withLock<T>(
    names: string | readonly string[],
    optionsOrWork: WaitingLockOptions | ((lock: Lock) => T | Promise<T>),
    maybeWork?: (lock: Lock) => T | Promise<T>,
  ): Promise<T> {
    if (typeof optionsOrWork === 'function' && maybeWork !== undefined)
      throw new RefusedError('INVALID', 'the options are after the work; call withLock(names, options, work)')
    const [options, work] =
      typeof optionsOrWork === 'function' ? [{}, optionsOrWork] : [optionsOrWork, maybeWork!]
    assertFunction('work', work, 'async (lock) => …')
    return await runAndRelease(await waitForLock(this.#context, names, options), work)
  }

  /**
   * Takes over a lock that another process has exported, ahead of all waiters and with a greater token. Needs
   * the permission to read the name.
   *
   * Rejects with a `RefusedError` `NOT_HELD` if it has been adopted, has expired, was taken by force, or was
   * exported by another user; `INVALID` if `secret` is not the text of `ExportedLock.reveal()`; otherwise as
   * `lock()` does.
   */
  adopt(secret: string): Promise<Lock> {
    return adoptLock(this.#context, HeldLock, secret)
  }

  /** Returns a `Mutex`, which has one lock for each key, such as an order id. */
  mutex(prefix: string, options: WaitingLockOptions = {}): Mutex {
    return new Mutex(this.#context, prefix, options)
  }

  /** Returns a semaphore, which admits a limited number of holders at a time. */
  semaphore(name: string, options: SemaphoreOptions): Semaphore {
    return new Semaphore(this.#context, name, options)
  }

  /**
   * Sets the capacity of a semaphore, even one in use, and overrides the capacity that programs give. Holders
   * keep their permits. Needs the permission `force`.
   */
  resize(name: string, capacity: number): Promise<void> {
    return resize(this.#context, name, capacity, false)
  }

  /**
   * Undoes `resize()`. Rejects with a `RefusedError` `CONFLICT` while the resized semaphore has holders or
   * waiters.
   */
  unsetCapacity(name: string): Promise<void> {
    return resize(this.#context, name, 0, true)
  }

  /** Returns an election, which has one leader at a time that every client can look up. */
  election(name: string): Election {
    return new Election(this.#context, name)
  }

  /** Returns a group, which lists its members in order of arrival. */
  group(name: string): Group {
    return new Group(this.#context, name)
  }

  /** Returns a barrier, which nobody passes until `size` participants have arrived. */
  barrier(name: string, size: number): Barrier {
    return new Barrier(this.#context, name, size)
  }

  /** Returns a countdown, on which clients can wait for `count` arrivals. */
  countDown(name: string, count: number): CountDown {
    return new CountDown(this.#context, name, count)
  }

  /** Runs `work` unless it has been done, and resolves with its result: see `once()`. */
  once<T>(key: string, work: (claim: Held) => T | Promise<T>, options: OnceOptions): Promise<Jsonified<T>> {
    return once(this.#context, key, work, options)
  }

  /**
   * Runs `work` once per period, or at each time of a cron expression, across all hosts with the same
   * schedule: see `Schedule`.
   */
  schedule(name: string, options: ScheduleOptions, work: (run: ScheduledRun) => unknown): Schedule {
    this.#scheduleNames ??= new ScheduleNames()
    return new Schedule(this.#context, this.#scheduleNames, name, options, work)
  }

  /**
   * Yields the state of the name, and then each change in order, until the loop is left. It survives node
   * failures and outages of any length, and sets `gap` if changes may have been missed. Throws a
   * `ConnectError` only if it cannot begin within `connectTimeoutMs`.
   */
  watch(name: string, options: WatchOptions = {}): AsyncGenerator<WatchEvent, void, undefined> {
    return this.#context.watch(name, options)
  }

  /** The holders and waiters of a name. Linearizable. Rejects with a `ConnectError` or `RefusedError`. */
  get(name: string): Promise<NameInfo> {
    return this.#reader.get(name)
  }

  /**
   * Yields the names in use that begin with `prefix`, in order. Each page is linearizable. By default the
   * server chooses the page size.
   */
  list(prefix = '', options: { readonly pageSize?: number } = {}): AsyncGenerator<NameInfo, void, undefined> {
    assertKnown(options, { pageSize: true })
    return this.#reader.list(prefix, options.pageSize ?? 0)
  }

  /** Yields the holders, waiters or members of the name, in order. Each page is linearizable. */
  claims(name: string, list: ClaimList): AsyncGenerator<ClaimInfo, void, undefined> {
    return this.#reader.claims(name, list)
  }

  /** The open sessions. Each page is linearizable. */
  sessions(): AsyncGenerator<SessionState, void, undefined> {
    return this.#reader.sessions()
  }

  /**
   * Takes the name from its holders, who are notified, and grants it to the next in the queue. Resolves with
   * the number of claims that ended. Rejects with a `RefusedError` `NOT_HELD` if there was none.
   */
  forceRelease(name: string, options: HolderOptions = {}): Promise<number> {
    return forceRelease(this.#context, name, options)
  }

  /**
   * Asks the holders to release the name. Resolves with the number of holders asked; rejects as
   * `forceRelease()` does.
   */
  requestRelease(name: string, options: HolderOptions = {}): Promise<number> {
    return requestRelease(this.#context, name, options)
  }

  /**
   * Grants the name to nobody until it is resumed. Resolves with the number of holders asked to release it.
   */
  suspend(name: string, options: SuspendOptions = {}): Promise<number> {
    return suspend(this.#context, name, options)
  }

  /** Ends a suspension. Rejects with a `RefusedError` `NOT_HELD` if the name is not suspended. */
  resume(name: string, options: InterventionOptions = {}): Promise<void> {
    return resume(this.#context, name, options)
  }

  /**
   * Sets how many bytes the stored results of the cluster may take: see `NodeInfo.results`. Needs the
   * permission `admin`.
   */
  async setResultQuota(quotaBytes: number): Promise<void> {
    if (!Number.isSafeInteger(quotaBytes) || quotaBytes < 1)
      throw new RefusedError('INVALID', `the quota is ${quotaBytes}; give a whole number of bytes, 1 or more`)
    await this.#reader.setResultQuota(quotaBytes)
  }

  /** Resolves with the status of the node at `address`, or of any node. Works even without a majority. */
  status(address?: string): Promise<NodeInfo> {
    return this.#reader.status(address)
  }

  /**
   * Calls `listener` whenever an acquire other than an upgrade succeeds or fails. Returns a function that
   * removes it.
   */
  onAcquire(listener: (event: AcquireEvent) => void): () => void {
    this.#acquireListeners.all.add(listener)
    return () => this.#acquireListeners.all.delete(listener)
  }

  /**
   * Calls `listener` whenever a session is lost (not when it is closed). Returns a function that removes it.
   */
  onSessionLost(listener: (error: LockkeeperError) => void): () => void {
    return this.onEvent((event) => {
      if (event.kind === 'lost') listener(event.error)
    })
  }

  /**
   * Calls `listener` with each event of this session and of later ones. Returns a function that removes it.
   */
  onEvent(listener: (event: KeeperEvent) => void): () => void {
    this.#eventListeners.add(listener)
    return () => this.#eventListeners.delete(listener)
  }

  /**
   * Calls `listener` when something is stuck: a long wait, or work that outlives its lock. Returns a function
   * that removes it.
   */
  onReport(listener: (report: TroubleReport) => void): () => void {
    this.#reportListeners ??= new Set()
    this.#reportListeners.add(listener)
    return () => this.#reportListeners?.delete(listener)
  }

  /**
   * Closes the keeper: aborts the signals of all handles, and ends all waits and memberships. By default, it
   * frees no lock, permit or leadership that the program has not released.
   *
   * It waits up to two seconds for other work to release its claims, and two more for the cluster. A claim
   * that is still held is renewed while its callback or `await using` block runs, or else for five minutes,
   * but does not keep the process running.
   *
   * Rejects only if an option is invalid. Only the options of the first call count; after a signal, those are
   * the options of `releaseOnShutdown`.
   */
  close(options?: CloseOptions): Promise<void> {
    return this.#shutdown.close(options)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  static {
    Object.defineProperty(Keeper.prototype, SHUTDOWN, {
      get(this: object) {
        return #shutdown in this ? this.#shutdown : undefined
      },
    })
    Object.defineProperty(Keeper.prototype, OFFER_RUN, {
      value(this: object, offer: HostOffer) {
        return #context in this ? new OfferedRun(this.#context, offer) : undefined
      },
    })
  }

  #currentSession(): ClientSession {
    if (!this.#shutdown.takesCalls) throw new KeeperClosedError()
    const known = this.#session
    // Reading `isOver` can end the session and open a new one as a side effect, so check that `#session` is
    // unchanged.
    if (known === undefined || (known.isOver && this.#session === known)) this.#session = this.#openSession()
    return this.#session!
  }

  async #finish(request: FinishRequest, after: Promise<unknown> | undefined): Promise<boolean> {
    if (this.#session?.isOver && this.#shutdown.phase === 'keeping') this.#session = this.#openSession()
    const session = this.#session?.isOver === false ? this.#session : this.#currentSession()
    const value = request.afterSession === session.id ? { ...request, afterSession: 0 } : request
    return isRecorded(await session.call({ $case: 'finish', value }, after))
  }

  /** Resolves with the trace parent of the name's first holder. Never rejects. */
  async #traceParentOf(name: string): Promise<string | undefined> {
    const state = await this.#reader.get(name).catch(() => undefined)
    return state?.holders[0]?.traceParent || undefined
  }

  #openSession(): ClientSession {
    return new ClientSession(this.#ports, this.#route, this.#settings, {
      shutdown: this.#shutdown,
      emit: (event) => this.#emit(event),
      get: (name, sessionId) => this.#reader.get(name, sessionId),
      report: (report) => this.#report(report),
      export: (held, request, options) => exportLock(this.#context, held, request, options),
    })
  }

  #emit(event: KeeperEvent): void {
    for (const listener of this.#eventListeners) queueMicrotask(() => listener(event))
  }

  #report(report: TroubleReport): void {
    const { logger } = this.#settings
    const code = WARNING_CODES[report.topic]
    if (logger !== undefined) queueMicrotask(() => logger.warn(`lockkeeper: ${report.message}`))
    else if (code !== undefined) process.emitWarning(report.message, { code })
    for (const listener of this.#reportListeners ?? []) queueMicrotask(() => listener(report))
  }
}
