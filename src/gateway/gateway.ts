import type { Duplex } from 'node:stream'
import { systemClock } from '../platform/clock.js'
import {
  type GatewayMessage,
  type GatewaySetup,
  REPORT_MS,
  SILENT_REPORTS_MAX,
  type WantedState,
} from '../platform/gateway-control.js'
import type { LineLogger } from '../platform/log/logger.js'
import type { Listener } from '../platform/net/listener.js'
import { version } from '../platform/version.js'
import { NODE_LIMITS } from '../protocol/node-limits.js'
import { RefusalError } from '../protocol/refusal.js'
import { CoreLink } from './admission/core-link.js'
import type { WriteDeadlines } from './admission/write-deadlines.js'
import { ClientPort } from './client-port.js'
import { CredentialSweep } from './credential-sweep.js'
import { residentBytesAfterGarbage } from './early-collection.js'
import { gatewayParts } from './gateway-parts.js'
import { ServingHealth } from './node-health.js'

/**
 * The gateway drops log lines beyond this many per report interval, because clients can cause some of them.
 */
const LOG_LINES_MAX = 100
const CORE_IS_HUNG = new RefusalError(
  'NO_LEADER',
  'the core of this node does not respond; send the same request to another node',
)

/**
 * The process that owns the client and admin ports. It applies the state that the core asks for, and reports
 * to the core.
 */
export class Gateway {
  readonly #link: CoreLink
  readonly #logger: LineLogger
  readonly #health = new ServingHealth(systemClock)
  #clientPort: ClientPort | undefined
  /** The ports that are open only while the core serves clients. */
  readonly #ports: { readonly listener: Listener; readonly address: string }[] = []
  #deadlines: WriteDeadlines | undefined
  #sweep: CredentialSweep | undefined
  #revoked: ReadonlySet<string> = new Set()
  /** Serializes the calls of `#apply`. */
  #applying = Promise.resolve()
  #ceilingBytes = Number.POSITIVE_INFINITY
  #sequence = -1
  #isListening = false
  #silentReports = 0
  #flushedAtMs = 0
  #logLines = 0
  #loads = 0

  constructor(socket: Duplex) {
    this.#link = new CoreLink({
      clock: systemClock,
      write: (bytes) => socket.write(bytes),
      onControl: (state) => this.#onState(state as WantedState),
    })
    const log = (level: keyof LineLogger) => (fields: object, text: string) => this.#log(level, fields, text)
    this.#logger = { info: log('info'), warn: log('warn'), error: log('error') }
    socket.on('data', (piece: Buffer) => {
      this.#silentReports = 0
      this.#link.refusal = undefined
      this.#link.receive(piece)
    })
    setInterval(() => this.#onInterval(), REPORT_MS)
  }

  #onState(state: WantedState): void {
    const { sequence, isServing, revoked } = state
    if (revoked !== undefined) this.#revoked = new Set(revoked)
    this.#clientPort?.setServing(isServing)
    this.#health.setServing(isServing)
    if (sequence === this.#sequence) return
    this.#sequence = sequence
    this.#applying = this.#applying
      .then(() => this.#apply(state))
      .then(
        () => this.#send({ kind: 'applied', sequence }),
        ({ name, message }: Error) => this.#send({ kind: 'applied', sequence, failure: { name, message } }),
      )
  }

  async #apply({ setup, isListening }: WantedState): Promise<void> {
    if (setup !== undefined) await this.#load(() => this.#setUp(setup))
    if (isListening === this.#isListening) return
    if (isListening) await this.#listen()
    else await Promise.all(this.#ports.map(({ listener }) => listener.drain(NODE_LIMITS.drainMs)))
    this.#isListening = isListening
    this.#report()
  }

  async #setUp(setup: GatewaySetup): Promise<void> {
    if (setup.version !== version)
      throw new Error(`this node runs version ${setup.version}, but its files are of ${version}; restart it`)
    this.#ceilingBytes = setup.memoryBytesMax
    const parts = await gatewayParts(setup, this.#link, { logger: this.#logger, load: this.#load })
    const { admin, client, redis, listen } = parts.config
    // Report first, so that the status and metrics include this process's latest statistics.
    parts.relay.beforeStatus = () => this.#report()
    parts.relay.onProgress = () => this.#reportWhileBusy()
    this.#clientPort = new ClientPort(parts)
    this.#ports.push({ listener: this.#clientPort.listener, address: listen?.client ?? client })
    if (redis !== undefined) {
      const { redisListener } = await import('./redis/redis-port.js')
      const listener = redisListener(parts, redis, this.#health)
      listener.shareLimitsWith(this.#clientPort.listener)
      this.#ports.push({ listener, address: listen?.redis ?? redis })
    }
    const listeners = this.#ports.map(({ listener }) => listener)
    if (admin !== undefined) {
      const { AdminServer } = await import('./admin/admin-server.js')
      const { listener } = new AdminServer(parts)
      listeners.push(listener)
      await listener.listen(admin)
    }
    this.#sweep = new CredentialSweep(this.#link, listeners, parts.jwt)
    this.#deadlines = parts.relay.deadlines
    this.#deadlines.onTick(0)
  }

  async #listen(): Promise<void> {
    try {
      for (const { listener, address } of this.#ports) await listener.listen(address)
    } catch (error) {
      for (const { listener } of this.#ports) listener.close()
      throw error
    }
  }

  readonly #load = async <Code>(load: () => Promise<Code>): Promise<Code> => {
    this.#loads++
    this.#report()
    // Send the report now, because loading blocks this process.
    this.#link.flush()
    try {
      return await load()
    } finally {
      this.#loads--
    }
  }

  #onInterval(): void {
    this.#deadlines?.onTick(performance.nodeTiming.idleTime)
    this.#logLines = 0
    this.#sweep?.run(this.#revoked)
    if (++this.#silentReports <= SILENT_REPORTS_MAX) return this.#report()
    this.#clientPort?.setServing(false)
    this.#health.setServing(false)
    this.#link.refuseAll(CORE_IS_HUNG)
  }

  /**
   * Reports in the middle of a long event loop turn, so that the core does not mistake a busy gateway for a
   * hung one.
   */
  #reportWhileBusy(): void {
    const nowMs = performance.now()
    if (nowMs - this.#flushedAtMs < REPORT_MS || this.#link.refusal !== undefined) return
    this.#flushedAtMs = nowMs
    this.#report()
    this.#link.flush()
  }

  #report(): void {
    this.#send({
      kind: 'report',
      residentBytes: residentBytesAfterGarbage(this.#ceilingBytes),
      figures: this.#clientPort?.figures,
      isLoading: this.#loads > 0,
    })
  }

  #log(level: keyof LineLogger, fields: object, text: string): void {
    if (this.#logLines++ >= LOG_LINES_MAX || this.#link.refusal !== undefined) return
    const { err } = fields as { err?: Error }
    const error = err instanceof Error && { err: { type: err.name, message: err.message, stack: err.stack } }
    this.#send({ kind: 'log', level, fields: { ...fields, ...error }, text })
  }

  #send(message: GatewayMessage): void {
    this.#link.sendControl(message)
  }
}
