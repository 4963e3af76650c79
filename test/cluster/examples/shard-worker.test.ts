import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { runCli } from '../../support/harness/cli.js'
import { Example } from './page.js'

it('workers divide the shards and take over those of a dead one, with TLS, a role and a killed node', async () => {
  await using cluster = await LocalCluster.start({ isSecure: true })
  const admin = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await runCli([
      '--connect',
      cluster.addresses,
      '--tls',
      cluster.tls,
      ...command.split(' '),
    ])
    assert.equal(code, 0, stderr)
    return stdout.trim()
  }
  await admin('role set worker --allow acquire,read:orders/')
  await admin('user set worker --role worker')
  await admin('auth enable')
  const env = {
    LOCKKEEPER_ADDRESSES: cluster.addresses,
    LOCKKEEPER_TLS: cluster.tls,
    LOCKKEEPER_AUTH_TOKEN: await admin('token create worker'),
  }
  await using first = new Example('node dist/examples/shard-worker.js host-a', env)
  await first.line(/has 64 shards/)
  await using second = new Example('node dist/examples/shard-worker.js host-b', env)
  await Promise.all([first, second].map((worker) => worker.line(/has 32 shards/)))
  await first.printsAsShown()
  first.signal('SIGKILL')
  await (await cluster.leader()).kill()
  await second.line(/has 64 shards/)
  await second.printsAsShown()
})
