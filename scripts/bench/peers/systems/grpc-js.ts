import { freeAddresses } from '../../../../src/cli/local-cluster/free-ports.js'
import { nodeDriver, ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'

/** Handlers that do nothing: the limit for unary calls to any server that is built on grpc-js. */
export const grpcJs: LockService = {
  packages: [],
  cycles: ['unary'],
  isReplicated: false,
  async start() {
    const servers = new ServerProcesses()
    const address = (await freeAddresses(1))[0]!
    const [program, ...args] = nodeDriver('empty-server')
    await servers.start(address, program, [...args, address])
    // The driver waits until the server listens.
    return servers.deployment(nodeDriver('lockkeeper'), async () => true)
  },
}
