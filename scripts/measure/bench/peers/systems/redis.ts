import { freeAddresses } from '../../../../../src/cli/local-cluster/free-ports.js'
import { nodeDriver, portOf, ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'

/** One node. Its clients can't wait for a lock, only poll. */
export const redis: LockService = {
  packages: ['redis-server'],
  cycles: ['own'],
  isReplicated: false,
  async start() {
    const servers = new ServerProcesses()
    const address = (await freeAddresses(1))[0]!
    await servers.start(address, 'redis-server', redisArguments(address))
    return servers.deployment(nodeDriver('redis'), async () => {
      servers.prepare('redis-cli', ['-p', portOf(address), 'ping'])
      return true
    })
  },
}

/** For a server that syncs every write. */
export function redisArguments(address: string): string[] {
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', '']
  return ['--bind', '127.0.0.1', '--port', portOf(address), ...durable]
}
