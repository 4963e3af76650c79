import { ClientConnection } from '../../gateway/admission/client-connection.js'
import { CoreLink } from '../../gateway/admission/core-link.js'
import { CallRelay } from '../../gateway/admission/relay.js'
import { CEILING_BYTES, gatewayLimitsOf, NODE_LIMITS } from '../../protocol/node-limits.js'
import type { ClientIdentity } from '../../service/access/client-identity.js'
import { CallTable } from '../../service/calls/call-table.js'
import type { PortsStatus } from '../../service/calls/inspection.js'
import { CallDispatcher } from '../../service/link/call-dispatcher.js'
import { GatewayLink } from '../../service/link/gateway-link.js'
import type { ServedClients } from '../../service/served-clients.js'
import type { Process } from './process.js'

const ignore = (): void => undefined
export const NO_PORTS = (): PortsStatus => ({
  clientPort: undefined,
  peerPort: undefined,
  descriptorsMax: 0,
  certificateExpiresMs: 0,
})

/**
 * A node that clients can reach. Calls pass through the real link between gateway and core, with both ends in
 * one process.
 */
export class Serving {
  readonly process: Process
  readonly servedClients: ServedClients
  readonly #relay: CallRelay
  #accepted = 0

  constructor(process: Process, servedClients: ServedClients, randomKey: () => number) {
    const { clock } = process
    const service = new CallTable(servedClients, randomKey, NO_PORTS)
    const calls = new CallDispatcher({
      servedClients,
      service,
      credentialRules: { isNameRequired: false, acceptsJwt: false },
    })
    const core: GatewayLink = new GatewayLink({
      clock,
      write: (bytes) => {
        gateway.receive(bytes)
        return true
      },
      server: () => calls,
      onControl: ignore,
    })
    const gateway = new CoreLink({ clock, write: (bytes) => core.receive(bytes), onControl: ignore })
    this.process = process
    this.servedClients = servedClients
    this.#relay = new CallRelay(
      gateway,
      (owner) => ['certificate', owner!.name, owner!.roles],
      gatewayLimitsOf(CEILING_BYTES.max),
    )
  }

  accept(client: string, owner: ClientIdentity): ClientConnection {
    const socket = {
      key: `${client}:${++this.#accepted}`,
      address: client,
      owner,
      selectors: owner.selectors ?? [],
      heldBytes: 0,
      hasUsedSession: false,
      retain: ignore,
      release: ignore,
    }
    const terms = { callsMax: NODE_LIMITS.nativeCallsMax, hasLightStreams: true }
    return new ClientConnection(this.#relay, socket, terms)
  }
}
