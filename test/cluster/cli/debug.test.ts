import assert from 'node:assert/strict'
import { appendFileSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SOON_MS = 30_000

describe('lockkeeper debug, with one node of three and no leader', { timeout: 180_000 }, () => {
  const connector = createConnector()
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.create()
    appendFileSync(join(cluster.directory, 'node-1.yaml'), 'clients: { mayProfile: true }\n')
    await cluster.nodes[0]!.start()
  })
  after(async () => {
    connector.close()
    await cluster.stop()
  })

  const debug = (...args: string[]) => runCli(['debug', ...args, '--connect', cluster.addresses])
  const diagnose = (profileMs: number, nodeId = 0) =>
    connector.call(cluster.clientAddress(1), 'getDiagnostics', { nodeId, profileMs }, 2 * SOON_MS)

  it('changes the log level', async () => {
    assert.equal((await debug('log-level', 'debug', '--node', '1')).code, 0)
    const { stdout } = await debug('log-level', 'info', '--node', '1')
    assert.equal(stdout, 'Node 1: the log level is info, and was debug.\n')
    assert.match((await debug('log-level', 'info', '--node', '4')).stderr, /the cluster has no node 4/)
  })

  it('saves a bundle of the nodes that answer, names the others, and overwrites nothing', async () => {
    const directory = join(cluster.directory, 'bundle')
    const { code, stderr } = await debug('bundle', directory, '--profile', '100ms')
    assert.equal(code, 69, stderr)
    assert.match(stderr, /node 2: .*\n.*node 3: /)
    assert.deepEqual(readdirSync(directory), ['node-1', 'status.json'])
    const read = (file: string): string => readFileSync(join(directory, 'node-1', file), 'utf8')
    assert.equal(JSON.parse(read('config.json')).config.client, cluster.clientAddress(1))
    assert.match(read('metrics.txt'), /^lockkeeper_/m)
    assert.match(read('log.jsonl'), /"msg":"changing the log level"/)
    assert.ok(JSON.parse(read('cpu.cpuprofile')).nodes.length > 0)
    assert.match((await debug('bundle', directory)).stderr, /name a new directory/)
  })

  it('refuses an unknown level, a profile that is too long, and a call for another node', async () => {
    const loud = connector.call(
      cluster.clientAddress(1),
      'setLogLevel',
      { nodeId: 0, level: 'loud' },
      SOON_MS,
    )
    await assert.rejects(loud, { code: 'INVALID' })
    await assert.rejects(diagnose(60_001), { code: 'INVALID' })
    await assert.rejects(diagnose(0, 2), /this is node 1, not 2/)
  })

  it('takes one profile at a time, and ends it when the node stops', async () => {
    const [node] = cluster.nodes
    const refused = assert.rejects(diagnose(60_000))
    await eventually('it has begun', SOON_MS, () => node!.output().includes('"profileMs":60000') || undefined)
    await assert.rejects(diagnose(1), { code: 'BUSY' })
    await node!.stop()
    await refused
  })

  it('takes no profile unless the configuration allows it', async () => {
    await cluster.nodes[1]!.start()
    const { code, stderr } = await debug(
      'bundle',
      join(cluster.directory, 'refused'),
      '--profile',
      '100ms',
      '--node',
      '2',
    )
    assert.equal(code, 78)
    assert.match(stderr, /node 2: .*set clients.mayProfile to true/)
  })
})
