import type { Connector, Ports } from '../../client/ports.js'
import { BackgroundRenewer } from '../../client/renewal/background-renewer.js'
import type { Process } from './process.js'

/** Runs each background renewer in a simulated thread of the process. */
export function backgroundRenewerIn(
  process: Process,
  connectorOf: (thread: Process) => Connector,
): Ports['startBackgroundRenewer'] {
  return (config, owner) => {
    const thread = process.thread()
    const ports = { clock: thread.clock, connector: connectorOf(thread) }
    const renewer = new BackgroundRenewer(ports, config, () => process.take(() => owner.renewerReady()))
    return { send: (heartbeat) => thread.take(() => renewer.heartbeat(heartbeat)), stop: () => thread.kill() }
  }
}
