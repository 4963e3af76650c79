import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import { systemClock } from '../platform/clock.js'
import type { NodeConfig } from '../platform/config/config.js'
import {
  type GatewayMessage,
  type GatewaySetup,
  type PortFigures,
  REPORT_MS,
  SILENT_REPORTS_MAX,
  type WantedState,
} from '../platform/gateway-control.js'
import { nodeStderr } from '../platform/log/log-output.js'
import type { Logger } from '../platform/log/logger.js'
import { ListenError } from '../platform/net/listen.js'
import { CredentialsError } from '../platform/tls/credential-files.js'
import { version } from '../platform/version.js'
import { NODE_LIMITS } from '../protocol/node-limits.js'
import type { CallDispatcher } from '../service/link/call-dispatcher.js'
import { GatewayLink } from '../service/link/gateway-link.js'
import { memoryCeiling, memorySettingsOf } from './process/gateway-memory.js'

const MAIN = fileURLToPath(new URL('../gateway/main.js', import.meta.url))
/** While a gateway loads its code, it may miss this many of its periodic reports before it is killed. */
const STARTING_REPORTS_MAX = 60
/** The minimum time between two starts of the gateway. */
const RESTART_MS = 1_000
/**
 * The node gives up when starts of the gateway have failed this often in a row, and for this long. A crash
 * after the ports have opened does not count, or a client that can crash the gateway could also stop the
 * core.
 */
const FAILED_STARTS_MAX = { count: 3, ms: 10_000 } as const

interface StateWaiter {
  readonly sequence: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/**
 * Starts the gateway of a node, and restarts it if it ends, hangs or takes too much memory. Sessions survive
 * a restart.
 */
export class GatewayProcess {
  /** Resolves when the admin port listens. Rejects with a `ListenError` or a `CredentialsError`. */
  readonly started: Promise<void>
  /** The dispatcher for clients' calls. While it is undefined, they are refused. */
  calls: CallDispatcher | undefined
  /** The figures of the client port from the gateway's last report. */
  figures: PortFigures | undefined
  residentBytes = 0
  restarts = 0
  readonly #setup: GatewaySetup
  readonly #logger: Logger
  readonly #watch: NodeJS.Timeout
  readonly #lost = new AbortController()
  #wanted: WantedState = { sequence: 0, isListening: false, isServing: false }
  #waiters: StateWaiter[] = []
  #child: ChildProcess | undefined
  #link: GatewayLink | undefined
  #sentRevoked: ReadonlySet<string> | undefined
  #spawnedAtMs = 0
  #restart: NodeJS.Timeout | undefined
  #reportsLeft = 0
  #hasStarted = false
  /** The current outage, which lasts from the exit of a gateway until another has opened its ports. */
  #outage: { readonly sinceMs: number; starts: number } | undefined
  #killReason: string | undefined
  /** The reason why no gateway will be started again, once that is decided. */
  #failure: Error | undefined

  constructor(config: NodeConfig, logger: Logger) {
    this.#setup = { config, version, memoryBytesMax: memoryCeiling(), inheritedDirectory: config.data }
    this.#logger = logger
    this.started = this.#want({})
    // Avoid an unhandled rejection. `startNode` reports the error.
    this.started.catch(() => undefined)
    this.#watch = setInterval(() => {
      if (this.#reportsLeft-- === 0) this.#kill('it does not respond')
    }, REPORT_MS)
    this.#spawn()
  }

  /** This signal is aborted when the gateway has ended and cannot be restarted. The node must then exit. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** Opens the ports for clients. Rejects with a `ListenError`. */
  async listen(): Promise<void> {
    await this.#want({ isListening: true }).catch((error: unknown) => {
      this.#wanted = { ...this.#wanted, isListening: false }
      throw error
    })
  }

  /** Closes the ports for clients. Resolves when all clients have left or were disconnected. */
  async drain(): Promise<void> {
    await this.#want({ isListening: false, isServing: false }).catch(() => undefined)
  }

  /** Tells the gRPC health service whether there is a leader, without which requests cannot succeed. */
  setServing(isServing: boolean): void {
    this.#wanted = { ...this.#wanted, isServing }
    this.#link?.sendControl(this.#wanted)
  }

  /** Resolves when the process has ended, and its ports are free. */
  async close(): Promise<void> {
    const child = this.#child
    this.#giveUp(new Error('the gateway has been stopped'))
    if (child?.kill('SIGKILL')) await new Promise((resolve) => child.once('exit', resolve))
  }

  #giveUp(failure: Error): void {
    this.#failure ??= failure
    clearInterval(this.#watch)
    clearTimeout(this.#restart)
    this.#settle(Number.POSITIVE_INFINITY, failure)
  }

  #want(change: Partial<WantedState>): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    const sequence = this.#wanted.sequence + 1
    this.#wanted = { ...this.#wanted, ...change, sequence }
    this.#link?.sendControl(this.#wanted)
    return new Promise((resolve, reject) => this.#waiters.push({ sequence, resolve, reject }))
  }

  #spawn(): void {
    const { memoryBytesMax, config } = this.#setup
    const { flags, env } = memorySettingsOf(memoryBytesMax, config.tls !== undefined)
    this.#spawnedAtMs = performance.now()
    this.#reportsLeft = STARTING_REPORTS_MAX
    this.#killReason = undefined
    try {
      this.#child = spawn(process.execPath, [...flags, MAIN], {
        stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
        env: { ...env, ...process.env },
      })
    } catch (error) {
      // `spawn` emits only some errors as events, and throws the others, such as a lack of memory.
      return this.#onEnded(undefined, (error as Error).message)
    }
    this.#connect(this.#child)
  }

  #connect(child: ChildProcess): void {
    child.on('error', (error) => this.#onEnded(child, error.message))
    child.once('exit', (code, signal) => this.#onEnded(child, signal ?? `exit code ${code}`))
    // The socket is missing if descriptors ran out. No process was started then, and 'error' follows.
    const socket = child.stdio?.[3] as Socket | undefined
    if (socket === undefined) return
    nodeStderr.forward(child.stderr!)
    const link = new GatewayLink({
      clock: systemClock,
      write: (bytes) => socket.write(bytes) || socket.writableLength < NODE_LIMITS.linkUnreadBytesMax,
      server: () => this.calls,
      onControl: (message) => this.#onMessage(message as GatewayMessage),
    })
    socket.on('data', (piece: Buffer) => link.receive(piece))
    socket.on('drain', () => link.onDrained())
    // A socket error means that the process has ended, which 'exit' reports.
    socket.on('error', () => undefined)
    this.#link = link
    this.#sentRevoked = undefined
    link.sendControl({ ...this.#wanted, setup: this.#setup })
  }

  #onMessage(message: GatewayMessage): void {
    if (message.kind === 'log') this.#logger[message.level](message.fields, message.text)
    else if (message.kind === 'applied') this.#onApplied(message)
    else {
      this.#reportsLeft = message.isLoading ? STARTING_REPORTS_MAX : SILENT_REPORTS_MAX
      this.figures = message.figures
      this.residentBytes = message.residentBytes
      const { memoryBytesMax } = this.#setup
      if (message.residentBytes > memoryBytesMax)
        this.#kill(`it takes more than ${memoryBytesMax} bytes of memory`)
      else this.#replyToReport()
    }
  }

  #replyToReport(): void {
    const revoked = this.calls?.revoked
    const isNew = revoked !== undefined && revoked !== this.#sentRevoked
    this.#sentRevoked = revoked
    this.#link?.sendControl(isNew ? { ...this.#wanted, revoked: [...revoked] } : this.#wanted)
  }

  #onApplied({ sequence, failure }: Extract<GatewayMessage, { kind: 'applied' }>): void {
    this.#hasStarted = true
    if (failure === undefined && this.#killReason === undefined) this.#outage = undefined
    const isAwaited = this.#waiters.some((waiter) => waiter.sequence <= sequence)
    this.#settle(sequence, failure && errorOf(failure))
    // Kill the gateway if nobody waits for this failure, or if it is a restarted one. Its setup may have
    // failed, and only a new process repeats the setup.
    if (failure !== undefined && (!isAwaited || this.restarts > 0)) this.#kill(failure.message)
  }

  #settle(upTo: number, error: Error | undefined): void {
    const due = this.#waiters.filter(({ sequence }) => sequence <= upTo)
    this.#waiters = this.#waiters.filter(({ sequence }) => sequence > upTo)
    for (const { resolve, reject } of due)
      if (error === undefined) resolve()
      else reject(error)
  }

  #kill(reason: string): void {
    if (this.#child?.killed !== false) return
    this.#logger.error({ reason }, 'ending the gateway')
    this.#killReason = reason
    this.#child.kill('SIGKILL')
  }

  #onEnded(child: ChildProcess | undefined, reason: string): void {
    if (child !== this.#child) return
    this.#child = undefined
    this.#link?.close()
    this.#link = undefined
    if (this.#failure !== undefined) return
    // Give up if the first start fails. The exception is a signal to the process group, which kills a gateway
    // that has not begun to ignore it yet.
    if (!this.#hasStarted && !/^SIG(INT|TERM|HUP|QUIT)$/.test(reason))
      return this.#giveUp(new Error(`the gateway could not start (${reason})`))
    // A node that is stopping does not wait for a new gateway.
    if (this.#hasStarted && !this.#wanted.isListening) this.#settle(Number.POSITIVE_INFINITY, undefined)
    this.#outage ??= { sinceMs: performance.now(), starts: 0 }
    const { count, ms } = FAILED_STARTS_MAX
    if (this.#outage.starts++ >= count && performance.now() - this.#outage.sinceMs >= ms)
      this.#lose(this.#killReason ?? reason)
    else this.#restartSoon(reason)
  }

  #lose(reason: string): void {
    const error = new Error(`its gateway cannot be started again (${reason})`)
    this.#logger.fatal({ reason }, 'the gateway cannot be started again, so the node stops')
    this.#giveUp(error)
    this.#lost.abort(error)
  }

  #restartSoon(reason: string): void {
    this.restarts++
    this.#logger.error({ reason }, 'the gateway has ended, and is started again; its clients reconnect')
    const delayMs = this.#spawnedAtMs + RESTART_MS - performance.now()
    this.#restart = setTimeout(() => this.#spawn(), Math.max(0, delayMs))
  }
}

/** Restores the class of an error from the gateway, because the class decides the exit code. */
function errorOf({ name, message }: { readonly name: string; readonly message: string }): Error {
  if (name === 'ListenError') return new ListenError(message)
  return name === 'CredentialsError' ? new CredentialsError(message) : new Error(message)
}
