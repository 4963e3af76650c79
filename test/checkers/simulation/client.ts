import { connectWith } from '../../../src/client/connect.js'
import { ConnectError, LockkeeperError } from '../../../src/client/errors.js'
import { reportProgress } from '../../../src/client/handles/lock-context.js'
import type { Keeper } from '../../../src/client/keeper.js'
import type { ConnectOptions } from '../../../src/client/options.js'
import type { Connector, Ports } from '../../../src/client/ports.js'
import type { Lock, LockOptions } from '../../../src/client/primitives/locks/lock.js'
import { untilAborted } from '../../../src/platform/pause.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { backgroundRenewerIn } from './background-renewer.js'
import type { ClientChecks } from './client-checks.js'
import { Companion } from './companion.js'
import type { History } from './history.js'
import { KeeperWatcher } from './keeper-watcher.js'
import type { LogModel } from './log-model.js'
import type { Payments } from './payments.js'

/** Without a logger, some reports would be warnings of the process. */
const SILENT = { info: () => undefined, warn: () => undefined }

export interface ClientParts {
  readonly process: Process
  readonly random: Random
  readonly network: ClientNetwork
  /** The addresses of the current nodes. */
  readonly addresses: () => readonly string[]
  readonly names: readonly string[]
  readonly options: ConnectOptions
  /** How long it usually holds a lock, and how long it pauses between two, in ms. */
  readonly holdMs: number
  readonly pauseMs: number
  readonly workers: number
  readonly log: LogModel
  readonly checks: ClientChecks
  readonly payments: Payments
  readonly history: History
}

/** Errors that a client may get when there are faults. Any other error is a bug. */
const EXPECTED: ReadonlySet<string> = new Set([
  'TIMEOUT',
  'SESSION_LOST',
  'NOT_CONNECTED',
  'NO_LEADER',
  'STOPPING',
  'BUSY',
  'CLOSED',
  'LOCK_LOST',
  'PERMISSION_DENIED',
])

/** The share of clients whose process has a second session. */
const WITH_COMPANION = 0.4
/** The share of calls that are for work that is done once. */
const PAYMENTS = 0.15
const RECONNECT_MS = 100
/** Longer than any TTL. */
const LONG_HOLD_MS = 6_000

/** Some clients have a background renewer for when they are busy, some of those for a short time only. */
export function drawOptions(ttlMs: number, random: Random): ConnectOptions {
  const connectTimeoutMs = random.pick([1_000, 5_000])
  const isRenewedInBackground = random.chance(0.5)
  return {
    ...{ ttlMs, connectTimeoutMs },
    maxStallMs: ttlMs * (isRenewedInBackground ? random.pick([1.2, 3]) : 1),
  }
}

/**
 * One process that uses all features of the client, as a program would, with several workers at a time. Its calls
 * are numbered. The number is the label of the claim, which identifies the call in the log.
 */
export class Client {
  readonly #parts: ClientParts
  readonly #labels = new WeakMap<Lock, string>()
  #keeper: Keeper | undefined
  /** The addresses that the keeper was created with. */
  #firstAddresses: readonly string[] = []
  #connecting: Promise<Keeper | undefined> | undefined
  readonly #watcher: KeeperWatcher | undefined
  readonly #companion: Companion | undefined
  #ending = false
  #closing = false
  #working = 0
  #calls = 0
  /** The labels of all calls that have ended. */
  readonly ended: string[] = []
  readonly counts = {
    granted: 0,
    timedOut: 0,
    aborted: 0,
    lost: 0,
    released: 0,
    read: 0,
    connected: 0,
    renewedInBackground: 0,
    change: 0,
    state: 0,
    gap: 0,
  }

  constructor(parts: ClientParts) {
    this.#parts = parts
    for (let k = 0; k < parts.workers; k++) void this.#work()
    if (parts.workers > 0) this.#watcher = this.#createWatcher(parts)
    if (parts.workers > 0 && parts.random.chance(WITH_COMPANION))
      this.#companion = this.#createCompanion(parts)
  }

  get process(): Process {
    return this.#parts.process
  }

  get idle(): boolean {
    return this.#working === 0
  }

  /** Begins nothing new. */
  finish(): void {
    this.#ending = true
  }

  /** Acquires and releases every name, one after the other. */
  async visitAll(waitMs: number): Promise<void> {
    for (const name of this.#parts.names) {
      const keeper = await this.#connected()
      if (keeper === undefined) return this.#mistake(new Error('no connection although there are no faults'))
      const lock = await this.#lock(keeper, name, { waitMs })
      if (lock === null)
        return this.#mistake(new Error(`${name} was not granted although there are no faults`))
      await this.#release(lock)
    }
  }

  /** Its watch has seen all changes. */
  get isUpToDate(): boolean {
    return this.#watcher?.isUpToDate ?? true
  }

  async close(): Promise<void> {
    this.#closing = true
    this.#watcher?.finish()
    const keeper = this.#keeper ?? (await this.#connecting)
    await Promise.all([keeper?.close({ waitFor: 'work' }), this.#companion?.close()])
  }

  async #work(): Promise<void> {
    this.#working++
    const { random, pauseMs } = this.#parts
    while (!this.#ending) {
      const keeper = await this.#connected()
      if (keeper === undefined) await this.#pause(RECONNECT_MS)
      else await this.#something(keeper)
      await this.#pause(random.exponential(pauseMs))
    }
    this.#working--
  }

  #createWatcher({ process, random, names, log, history }: ClientParts): KeeperWatcher {
    return new KeeperWatcher({
      ...{ process, log, history, name: random.pick(names) },
      connected: () => this.#connected(),
      onNotConnected: () => (this.#ending ? this.#dropKeeper() : this.#dropKeeperIfStranded()),
      onSeen: (kind) => this.counts[kind]++,
    })
  }

  #createCompanion({ process, random, addresses, options }: ClientParts): Companion {
    const ttlMs = options.ttlMs! * random.pick([0.75, 1, 1])
    return new Companion(process.clock, () =>
      connectWith(this.#ports(), addresses(), { ttlMs, logger: SILENT }),
    )
  }

  #connected(): Promise<Keeper | undefined> {
    if (this.#closing) return Promise.resolve(undefined)
    if (this.#keeper !== undefined) return Promise.resolve(this.#keeper)
    this.#connecting ??= this.#connect()
    return this.#connecting
  }

  #ports(): Ports {
    const { process, network, random } = this.#parts
    return {
      clock: process.clock,
      connector: network.connector(process),
      random: random.next,
      renewInBackground: backgroundRenewerIn(process, (thread) => this.#countedConnector(thread)),
    }
  }

  async #connect(): Promise<Keeper | undefined> {
    const { addresses, options } = this.#parts
    try {
      this.#firstAddresses = addresses()
      this.#keeper = await connectWith(this.#ports(), this.#firstAddresses, { ...options, logger: SILENT })
      this.counts.connected++
      return this.#keeper
    } catch (error) {
      this.#failed('connect', error)
      return undefined
    } finally {
      this.#connecting = undefined
    }
  }

  #countedConnector(thread: Process): Connector {
    const connector = this.#parts.network.connector(thread)
    return {
      attach: connector.attach.bind(connector),
      watch: connector.watch.bind(connector),
      close: () => connector.close(),
      call: (address, method, request, timeoutMs) => {
        this.counts.renewedInBackground++
        return connector.call(address, method, request, timeoutMs)
      },
    }
  }

  async #something(keeper: Keeper): Promise<void> {
    const { random, names, holdMs } = this.#parts
    const name = random.pick(names)
    // Sometimes for so long that the session is more likely to be lost meanwhile.
    const long = random.chance(0.1)
    const hold = (): Promise<void> => this.#pause(long ? LONG_HOLD_MS : random.exponential(holdMs))
    if (random.chance(PAYMENTS)) return await this.#pay(keeper, hold)
    const dice = random.next()
    if (dice < 0.06) await this.#hang(keeper, name)
    else if (dice < 0.3) await this.#holdAndRelease(keeper, name, {}, hold)
    else if (dice < 0.42)
      await this.#holdAndRelease(keeper, name, { waitMs: random.exponential(holdMs * 2) }, hold)
    else if (dice < 0.52) await this.#holdAndRelease(keeper, name, { ifAvailable: true }, hold)
    else if (dice < 0.64) await this.#holdAndRelease(keeper, name, this.#withSignal(), hold)
    else if (dice < 0.72) await this.#holdAndRelease(keeper, this.#several(), {}, hold)
    else if (dice < 0.8) await this.#withLock(keeper, name, hold)
    else if (dice < 0.9) await this.#read(keeper, name)
    else if (dice < 0.94) await this.#twice(keeper, name)
    else if (dice < 0.97) await this.#holdAndLeave(keeper, name)
    else await this.#closeUnder(keeper, name)
  }

  async #holdAndRelease(
    keeper: Keeper,
    name: string | readonly string[],
    options: LockOptions,
    hold: () => Promise<void>,
  ): Promise<void> {
    const lock = await this.#lock(keeper, name, options)
    if (lock === null) return
    await hold()
    await this.#release(lock)
  }

  async #withLock(keeper: Keeper, name: string, hold: () => Promise<void>): Promise<void> {
    const label = this.#label()
    try {
      await keeper.withLock(name, { label }, async (lock) => {
        this.#granted(label, lock)
        await hold()
      })
      this.#note(label, 'done')
    } catch (error) {
      this.#failed(label, error)
    }
    this.ended.push(label)
  }

  async #pay(keeper: Keeper, hold: () => Promise<void>): Promise<void> {
    const label = this.#label()
    try {
      await this.#parts.payments.pay(keeper, label, this.#parts.random, hold)
    } catch (error) {
      // The level of the cluster may be held back.
      if (Object(error).code !== 'UNSUPPORTED') this.#failed(label, error)
    }
    this.ended.push(label)
  }

  /** Makes some progress and then hangs, so that only the maximum hold frees the name. */
  async #hang(keeper: Keeper, name: string): Promise<void> {
    const { random, holdMs, checks } = this.#parts
    const limits = {
      maxHoldMs: 1 + Math.round(2 * holdMs * random.next()),
      lockDelayMs: random.pick([0, 200]),
    }
    const lock = await this.#lock(keeper, name, limits)
    if (lock === null) return
    checks.limited(lock, limits.lockDelayMs)
    while (lock.remainingMs > 0 && random.chance(0.5)) {
      reportProgress(lock)
      await this.#pause(random.exponential(limits.maxHoldMs / 2))
    }
    await untilAborted(lock.signal)
    if (random.chance(0.5)) await this.#release(lock)
    else this.ended.push(this.#labels.get(lock)!)
  }

  /** Two releases, neither awaited before the other. */
  async #twice(keeper: Keeper, name: string): Promise<void> {
    const lock = await this.#lock(keeper, name, {})
    if (lock === null) return
    await Promise.all([this.#release(lock), this.#release(lock)])
  }

  /** Releases without waiting for the reply, and acquires the same name again at once. */
  async #holdAndLeave(keeper: Keeper, name: string): Promise<void> {
    const lock = await this.#lock(keeper, name, {})
    if (lock === null) return
    void this.#release(lock)
    await this.#holdAndRelease(keeper, name, {}, async () => undefined)
  }

  /** Closes the keeper while its other workers may hold or wait. */
  async #closeUnder(keeper: Keeper, name: string): Promise<void> {
    await this.#lock(keeper, name, { waitMs: this.#parts.holdMs })
    if (this.#keeper === keeper) this.#keeper = undefined
    await keeper.close({ waitFor: 'work' })
    this.#note('keeper', 'closed')
  }

  async #lock(keeper: Keeper, name: string | readonly string[], options: LockOptions): Promise<Lock | null> {
    const label = this.#label()
    this.#note(label, `acquires ${name}`)
    try {
      const lock = await keeper.lock(name, { ...options, label })
      if (lock === null) {
        this.#note(label, 'not free')
        this.ended.push(label)
      } else this.#granted(label, lock)
      return lock
    } catch (error) {
      this.#failed(label, error)
      this.ended.push(label)
      return null
    }
  }

  #granted(label: string, lock: Lock): void {
    this.counts.granted++
    this.#note(label, `granted ${lock.token}`)
    this.#parts.checks.granted(this.process, label, lock)
    lock.onStateChange((state) => {
      if (state === 'lost') this.counts.lost++
      this.#note(label, state)
    })
    this.#labels.set(lock, label)
  }

  async #release(lock: Lock): Promise<void> {
    const label = this.#labels.get(lock)!
    try {
      const outcome = await lock.release()
      this.#note(label, `release: ${outcome}`)
      if (outcome === 'released') this.counts.released++
      this.#parts.checks.released(label, lock.token, outcome)
    } catch (error) {
      this.#failed(label, error)
    }
    this.ended.push(label)
  }

  async #read(keeper: Keeper, name: string): Promise<void> {
    const askedIndex = this.#parts.log.newestIndex
    try {
      const state = await keeper.get(name)
      this.counts.read++
      this.#note('read', `${name}: ${state.holders.map(({ token }) => token).join()} +${state.waiterCount}`)
      this.#parts.checks.read(askedIndex, state)
    } catch (error) {
      this.#failed('read', error)
    }
  }

  #several(): readonly string[] {
    const { random, names } = this.#parts
    return names.length === 1 ? names : [...new Set([random.pick(names), random.pick(names)])]
  }

  #withSignal(): LockOptions {
    const aborter = new AbortController()
    const { random, holdMs, process } = this.#parts
    process.clock.after(random.exponential(holdMs), () => aborter.abort(new Aborted()))
    return { signal: aborter.signal }
  }

  #failed(label: string, error: unknown): void {
    if (error instanceof Aborted) this.counts.aborted++
    else if (!(error instanceof LockkeeperError) || !EXPECTED.has(error.code)) return this.#mistake(error)
    else if (error.code === 'TIMEOUT') this.counts.timedOut++
    else if (error instanceof ConnectError) this.#dropKeeperIfStranded()
    this.#note(label, error instanceof LockkeeperError ? error.code : 'aborted')
  }

  /** All nodes that the keeper was created with are gone, and so may be those that it has learned of since: it has to be created again. */
  #dropKeeperIfStranded(): void {
    const now = this.#parts.addresses()
    if (!this.#firstAddresses.some((address) => now.includes(address))) this.#dropKeeper()
  }

  #dropKeeper(): void {
    void this.#keeper?.close({ waitFor: 'work' })
    this.#keeper = undefined
  }

  #mistake(error: unknown): void {
    this.#parts.history.broken('client: unexpected error', { client: this.process.name, error })
  }

  #label(): string {
    return `${this.process.name}-${++this.#calls}`
  }

  #note(what: string, outcome: string): void {
    this.#parts.history.note(this.process.name, `${what} ${outcome}`)
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.process.clock.after(ms, resolve))
  }
}

class Aborted extends Error {}
