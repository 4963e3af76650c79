import type { Connector, Ports } from '../../../src/client/ports.js'
import { BackgroundRenewer } from '../../../src/client/renewal/background-renewer.js'
import type { Process } from '../../../src/testing/simulated/process.js'

/** Runs each background renewer in a simulated thread of the process. */
export function backgroundRenewerIn(
  process: Process,
  connectorOf: (thread: Process) => Connector,
): Ports['renewInBackground'] {
  return (config) => {
    const thread = process.thread()
    const ports = { clock: thread.clock, connector: connectorOf(thread) }
    const renewer = new BackgroundRenewer(ports, config)
    return { learn: (route) => thread.take(() => renewer.learn(route)), stop: () => thread.kill() }
  }
}
