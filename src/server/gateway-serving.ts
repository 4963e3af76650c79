import { waitingProblem } from '../cluster/recovery/index.js'
import type { PeerTransport } from '../cluster/transport/index.js'
import { systemClock } from '../platform/clock.js'
import type { NodeConfig } from '../platform/config/config.js'
import { credentialsOf } from '../platform/credentials.js'
import { type Logger, tailOf } from '../platform/log/logger.js'
import { randomKey } from '../platform/random.js'
import type { CredentialFiles } from '../platform/tls/credential-files.js'
import { version } from '../platform/version.js'
import type { GetDiagnosticsResponse } from '../protocol/lockkeeper/v1/lockkeeper.js'
import type { Check } from '../protocol/readiness.js'
import { RefusalError } from '../protocol/refusal.js'
import { CatchUp } from '../service/access/catch-up.js'
import { Audit } from '../service/audit-log/audit.js'
import { AuditFiles } from '../service/audit-log/audit-files.js'
import { AuditLog } from '../service/audit-log/audit-log.js'
import { CallTable } from '../service/calls/call-table.js'
import type { PortsStatus } from '../service/calls/inspection.js'
import { CallDispatcher } from '../service/link/call-dispatcher.js'
import type { ServedClients } from '../service/served-clients.js'
import type { GatewayProcess } from './gateway-process.js'
import { addProcessMetrics } from './metrics/process-metrics.js'
import type { ClientServing } from './node-inputs.js'
import type { NodeParts } from './node-parts.js'
import { cpuProfile } from './process/cpu-profile.js'
import { checksOf } from './readiness.js'

const HEALTH_METRICS = ['lockkeeper_has_leader', 'lockkeeper_fenced_off', 'lockkeeper_entries_behind']

/** The facts about the core's sockets that appear in the node's status. */
interface CoreSockets {
  readonly transport: Pick<PeerTransport, 'figures'>
  /** The certificates for peers; undefined without TLS. */
  readonly credentials: CredentialFiles | undefined
  readonly descriptors: number
}

/**
 * Serves the calls that the gateway passes on, until the node stops. It adds what only a real process has,
 * such as the audit log and diagnostics.
 */
export class GatewayServing {
  readonly #config: NodeConfig
  readonly #gateway: GatewayProcess
  readonly #logger: Logger
  readonly #auditLog: AuditLog | undefined
  /**
   * The certificates of the gateway's client port. The core uses this field to report their expiry, and to
   * refuse their revocation.
   */
  readonly credentials: CredentialFiles | undefined
  #sockets!: CoreSockets
  #node!: NodeParts
  #calls!: CallDispatcher

  /** Throws a `CredentialsError` if the certificates cannot be used. */
  constructor(config: NodeConfig, gateway: GatewayProcess, logger: Logger) {
    const { audit } = config
    this.#config = config
    this.#gateway = gateway
    this.#logger = logger
    this.credentials = credentialsOf(config, 'client', logger)
    this.#auditLog =
      audit && new AuditLog({ files: new AuditFiles(audit.directory, audit), clock: systemClock, logger })
  }

  portsFor(servedClients: ServedClients, sockets: CoreSockets): ClientServing {
    const { tls, jwt } = this.#config
    const gateway = this.#gateway
    const audit =
      this.#auditLog && new Audit(servedClients.context, this.#auditLog, this.#config.audit!.operations)
    const catchUp = new CatchUp(servedClients.context)
    this.#sockets = sockets
    this.#calls = new CallDispatcher({
      servedClients,
      service: new CallTable(servedClients, randomKey, () => this.#portsStatus(), this.#diagnose),
      credentialRules: { isNameRequired: tls !== undefined, acceptsJwt: jwt !== undefined },
      audit,
      catchUp,
      admin: {
        metrics: () => this.#node.metrics.registry.metrics(),
        healthMetrics: () => this.#healthMetrics(),
        readiness: () => this.#readiness(),
      },
    })
    return {
      listen: () => {
        gateway.calls = this.#calls
        return gateway.listen()
      },
      setServing: (isServing) => {
        gateway.setServing(isServing)
        catchUp.onStatus()
      },
      stop: async () => {
        catchUp.stop()
        await servedClients.drain(() => gateway.drain())
        // Drain again, because the gateway confirms only after it has passed on the last responses. The admin
        // port stays open.
        await gateway.drain()
        audit?.stop()
      },
    }
  }

  /** Call this before the node starts. */
  observe(node: NodeParts): void {
    this.#node = node
    addProcessMetrics(node.metrics.registry, () => ({ ...this.#portsStatus(), gateway: this.#gateway }))
  }

  /** Connects the admin port to the node, even if the node is fenced off and does not listen for clients. */
  onStarted(): void {
    this.#gateway.calls = this.#calls
    // This record also reveals at once whether the audit log is writable.
    this.#auditLog?.record({ event: 'node started', version })
  }

  async close(): Promise<void> {
    if (this.#gateway.calls === this.#calls) this.#gateway.calls = undefined
    await this.#auditLog?.close()
  }

  #portsStatus(): PortsStatus {
    const { transport, credentials, descriptors } = this.#sockets
    const peers = transport.figures
    return {
      clientPort: this.#gateway.figures,
      peerPort: peers && { ...peers, calls: 0, callsMax: 0, callsPerConnectionMax: 0, callsRefused: 0 },
      descriptorsMax: descriptors,
      certificateExpiresMs: Math.min(expiryOf(credentials), expiryOf(this.credentials)),
    }
  }

  async #healthMetrics(): Promise<string> {
    const { registry } = this.#node.metrics
    const texts = await Promise.all(HEALTH_METRICS.map((name) => registry.getSingleMetricAsString(name)))
    return `${texts.join('\n\n')}\n`
  }

  #readiness(): readonly Check[] {
    const { replica, reserves, fencing, emptyLog } = this.#node
    const { certificateExpiresMs } = this.#portsStatus()
    const waiting = emptyLog.isWaiting ? waitingProblem(emptyLog.clusterExists) : undefined
    return checksOf({ replica, reserves, waiting, fencedOff: () => fencing.reason, certificateExpiresMs })
  }

  readonly #diagnose = async (profileMs: number, signal: AbortSignal): Promise<GetDiagnosticsResponse> => ({
    cpuProfile: profileMs === 0 ? '' : await this.#profileIfAllowed(profileMs, signal),
    config: JSON.stringify({ version, runtime: process.version, config: this.#config }, undefined, 2),
    metrics: await this.#node.metrics.registry.metrics(),
    log: tailOf(this.#logger),
  })

  /** Profiling must be enabled explicitly, because V8 pauses to walk the whole heap when a profile begins. */
  async #profileIfAllowed(ms: number, signal: AbortSignal): Promise<string> {
    if (this.#config.clients.mayProfile) return await cpuProfile(ms, signal)
    const remedy = 'set clients.mayProfile to true in its configuration, and restart it'
    throw new RefusalError('UNSUPPORTED', `this node takes no CPU profiles, because they pause it; ${remedy}`)
  }
}

function expiryOf(credentials: CredentialFiles | undefined): number {
  return credentials === undefined ? 0 : credentials.current().chain.expiresMs
}
