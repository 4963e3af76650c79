import { chownSync } from 'node:fs'
import { freeAddresses } from '../../../../../src/cli/local-cluster/free-ports.js'
import { nodeDriver, portOf, ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'

const NOBODY = 65_534

/** Advisory locks, which are in the memory of one node. */
export const postgres: LockService = {
  packages: ['postgresql'],
  cycles: ['own', 'hot', 'read-write'],
  isReplicated: false,
  async start() {
    const servers = new ServerProcesses()
    const address = (await freeAddresses(1))[0]!
    // PostgreSQL refuses to run as root.
    const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {}
    if (user.uid !== undefined) chownSync(servers.directory, user.uid, user.gid)
    servers.prepare(
      'initdb',
      ['-D', 'data', '-U', 'postgres', '--auth=trust', '--locale=C', '--no-sync'],
      user,
    )
    const at = ['-h', '127.0.0.1', '-p', portOf(address)]
    await servers.start(address, 'postgres', ['-D', 'data', '-k', '', '-N', '300', ...at], user)
    return servers.deployment(nodeDriver('postgres'), async () => {
      servers.prepare('pg_isready', at)
      return true
    })
  },
}
