import assert from 'node:assert/strict'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { openReadOnlyCopy } from '../../../src/storage/node-disk/index.js'
import { runCli } from '../../support/harness/cli.js'
import { flipByteOf } from '../../support/harness/damage.js'

const LOCKS = 100

describe('lockkeeper verify, on the data of a real node,', { timeout: 120_000 }, () => {
  let cluster: LocalCluster
  let data: string
  let lastToken = 0

  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1, clusterId: 'harbour' })
    data = cluster.dataDirectory(1)
    const keeper = await connect(cluster.addresses)
    for (let k = 0; k < LOCKS; k++) lastToken = (await keeper.lock(`held/${k}`)).token
    // Its session stays open in the log when the node is killed.
    await cluster.node(1).kill()
    await keeper.close({ waitFor: 'work' })
  })
  after(() => cluster.stop())

  it('finds everything that was acknowledged before kill -9', async () => {
    const { code, stdout, stderr } = await runCli(['verify', '--data', data, '--json'])
    assert.equal(code, 0, stderr)
    const found = JSON.parse(stdout)
    const { sound, cluster: clusterId, node, sessions, names, nextToken } = found
    assert.deepEqual(
      { sound, clusterId, node, sessions, names, nextToken },
      { sound: true, clusterId: 'harbour', node: 1, sessions: 1, names: LOCKS, nextToken: lastToken + 1 },
    )
    assert.ok(found.applied === found.log.to && found.term > 0)
  })

  it('prints it for people', async () => {
    const { code, stdout } = await runCli(['verify', '--data', data])
    assert.equal(code, 0)
    assert.match(stdout, /^No damage found\.\n\nnode {8}1 of cluster harbour\nterm .*^names {7}100\n/ms)
  })

  it('says what is damaged, and what to do', async () => {
    const copy = join(cluster.directory, 'damaged')
    await cp(data, copy, { recursive: true })
    await flipByteOf('held/50', copy)
    const { code, stdout, stderr } = await runCli(['verify', '--data', copy, '--json'])
    assert.equal(code, EXIT.damaged, stderr)
    assert.match(stderr, /damaged is damaged: the log on disk is damaged( at key '.*')?: .*must not vote/)
    assert.equal(JSON.parse(stdout).sound, false)
  })

  it('does not check a directory that does not belong to a node', async () => {
    const { code, stdout, stderr } = await runCli(['verify', '--data', cluster.directory])
    assert.equal(code, EXIT.noInput)
    assert.match(stderr, /was not checked: this is not the data directory of a node: check the path/)
    assert.equal(stdout, '')
  })

  it('keeps a node from starting while it reads', async () => {
    const view = await openReadOnlyCopy(data)
    try {
      await assert.rejects(cluster.node(1).start(), /is in use by another process: stop that process/)
    } finally {
      await view.close()
      await cluster.node(1).stop()
    }
  })

  it('does not touch a directory that a process uses', async () => {
    await cluster.node(1).start()
    const { code, stderr } = await runCli(['verify', '--data', data])
    assert.equal(code, EXIT.noInput)
    assert.match(stderr, /was not checked: data directory .* is in use by another process: stop that process/)
    await using keeper = await connect(cluster.addresses)
    assert.ok((await keeper.withLock('after', async ({ token }) => token)) > lastToken)
  })
})
