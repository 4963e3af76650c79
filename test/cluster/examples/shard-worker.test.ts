// runner: full-only
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { runCli } from '../../support/harness/cli.js'
import { Program } from '../../support/harness/program.js'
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
  await using first = new Example('node dist/examples/shard-worker.js host-a host-a,host-b 5000', env)
  await using second = new Example('node dist/examples/shard-worker.js host-b host-a,host-b 5000', env)
  await Promise.all([first.line(/has 30 shards/), second.line(/has 34 shards/)])
  await first.printsAsShown()
  first.signal('SIGKILL')
  await (await cluster.leader()).kill()
  await second.line(/has 64 shards/)
  await second.printsAsShown()

  const seen = second.lines.length
  await using back = new Example('node dist/examples/shard-worker.js host-a host-a,host-b 5000', env)
  await Promise.all([back.line(/has 30 shards/), second.line(/has 34 shards/, seen)])
})

it('no shard moves while four workers are restarted in turn', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await using programs = new AsyncDisposableStack()
  const shares = { 'host-a': 18, 'host-b': 19, 'host-c': 9, 'host-d': 18 }
  const ids = Object.keys(shares)
  const started: { program: Program; line: string }[] = []
  async function start(id: string): Promise<Program> {
    const args = ['dist/examples/shard-worker.js', id, ids.join(), '3600000']
    const env = { LOCKKEEPER_ADDRESSES: cluster.addresses }
    const program = programs.use(new Program(process.execPath, args, { env }))
    started.push({ program, line: `${id} has ${shares[id]} shards` })
    await program.line(/shards/)
    return program
  }
  for (const [k, program] of (await Promise.all(ids.map(start))).entries()) {
    program.signal('SIGTERM')
    assert.equal((await program.ended()).code, 0)
    // Each of the others looks at the group in this time.
    await sleep(700)
    await start(ids[k]!)
  }
  for (const { program, line } of started)
    assert.deepEqual(
      program.lines.map(({ text }) => text),
      [line],
    )
})
