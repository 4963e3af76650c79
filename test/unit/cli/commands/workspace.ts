import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freeAddresses } from '../../../../src/cli/local-cluster/free-ports.js'
import { readFixture, writeFiles } from '../../../releases/format-0/fixtures.js'

/** Writes the files that the table of commands uses, and returns its variables. */
export async function prepareWorkspace(directory: string): Promise<NodeJS.ProcessEnv> {
  const addresses = await freeAddresses(6)
  const [first, second] = [1, 2].map((id) => {
    const [peer, client, admin] = addresses.splice(0, 3)
    return { id, peer, client, admin, data: `data-${id}`, tls: `certs/nodes/${id}` }
  })
  const configure = (file: string, id: string, nodes: object[]): void => {
    const config = { cluster: { id }, nodes, audit: { directory: 'audit' }, clients: { mayProfile: true } }
    writeFileSync(join(directory, file), JSON.stringify(config))
  }
  configure('one.yaml', 'shop', [first])
  configure('two.yaml', 'shop', [first, second])
  configure('restored.yaml', 'restored', [{ ...first, data: 'restored' }])
  const { killed, roles } = readFixture('cluster')
  writeFiles(join(directory, 'format-0'), killed[roles.follower])
  return {
    LOCKKEEPER_ADDRESSES: first.client,
    LOCKKEEPER_TLS: 'certs/clients/admin',
    PEER_2: second.peer,
    CLIENT_2: second.client,
  }
}
