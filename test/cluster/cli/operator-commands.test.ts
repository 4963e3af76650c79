import assert from 'node:assert/strict'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { readBackup } from '../../../src/cluster/recovery/backup/read.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SOON_MS = 20_000

describe('for operators', { timeout: 90_000 }, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.create({ nodes: 1 })
  })
  after(() => cluster.stop())

  it('"status --wait" waits until there is a leader', async () => {
    const status = ['status', '--connect', cluster.addresses]
    assert.equal((await runCli(status)).code, 69)
    const waiting = runCli([...status, '--wait', '30s'])
    await cluster.nodes[0]!.start()
    const { code, stdout } = await waiting
    assert.equal(code, 0)
    assert.match(stdout, /node 1 is the leader/)
  })

  it('"force-release --prefix" takes all locks whose names begin so, and no others', async () => {
    await using keeper = await connect(cluster.addresses)
    const locks = await Promise.all(['jobs/1', 'jobs/2', 'other'].map((name) => keeper.lock(name)))
    const { stdout } = await runCli(['force-release', '--connect', cluster.addresses, 'jobs/', '--prefix'])
    assert.equal(stdout, 'Took "jobs/1" from 1 holder.\nTook "jobs/2" from 1 holder.\n')
    await eventually('both are lost', SOON_MS, () => locks[1]!.state === 'lost' || undefined)
    assert.deepEqual(
      locks.map(({ state }) => state),
      ['lost', 'lost', 'held'],
    )
    const again = await runCli(['force-release', '--connect', cluster.addresses, 'jobs/', '--prefix'])
    assert.equal(again.code, 75)
    assert.match(again.stderr, /nobody holds a lock whose name begins with "jobs\/"/)
  })

  it('"end-session" takes everything from one client, and keeps its lock delays', async () => {
    await using stuck = await connect(cluster.addresses, { label: 'stuck', ttlMs: 600_000 })
    await using other = await connect(cluster.addresses)
    const held = await stuck.lock('ended/plain')
    await stuck.lock('ended/delayed', { lockDelayMs: 600_000 })
    const { holders } = await other.get('ended/plain')
    const end = ['end-session', '--connect', cluster.addresses, String(holders[0]!.sessionId)]
    assert.match((await runCli(end)).stdout, /^Ended session \d+\.\n$/)
    assert.ok((await other.lock('ended/plain', { waitMs: 0 })).token > held.token)
    await assert.rejects(other.lock('ended/delayed', { waitMs: 0 }))
    await eventually('the holder is notified', SOON_MS, () => held.state === 'lost' || undefined)
    assert.equal((await runCli(end)).code, 75)
  })

  it('"backup --keep" never deletes the newest backup of another founding', async () => {
    const directory = join(cluster.directory, 'kept')
    const save = async (...args: string[]) => assert.equal((await runCli(['backup', ...args])).code, 0)
    const [older, newest, own] = [1, 2, 3].map((year) => `lockkeeper-200${year}0101T000000Z`)
    await mkdir(directory)
    {
      await using earlier = await LocalCluster.start({ nodes: 1 })
      await save('--connect', earlier.addresses, join(directory, older!))
    }
    await copyFile(join(directory, older!), join(directory, newest!))
    await save('--connect', cluster.addresses, join(directory, own!))
    await save('--connect', cluster.addresses, '--keep', '1', directory)
    const kept = (await readdir(directory)).sort()
    assert.deepEqual([kept.length, kept[0], kept.includes(own!)], [2, newest, false])
  })

  it('"backup --every" saves backups regularly, keeps the newest, and goes on after a failure', async () => {
    const directory = join(cluster.directory, 'backups')
    const backup = ['backup', '--connect', cluster.addresses, '--every', '1s', '--keep', '2']
    const misplaced = await runCli([...backup, join(cluster.directory, 'node-1.yaml')])
    assert.equal(misplaced.code, 70)
    assert.match(misplaced.stderr, /as a directory for backups/)
    await cluster.nodes[0]!.stop()
    await using backups = new Cli([...backup, directory])
    await eventually(
      'the failure is printed',
      SOON_MS,
      () => /no backup was saved: no node/.test(backups.stderr) || undefined,
    )
    await cluster.nodes[0]!.start()
    const seen = new Set<string>()
    await eventually('there are four', SOON_MS, async () => {
      for (const name of await readdir(directory)) if (!name.endsWith('.partial')) seen.add(name)
      return seen.size >= 4 || undefined
    })
    backups.signal('SIGINT')
    assert.equal((await backups.ended()).code, 0)
    const kept = await readdir(directory)
    assert.deepEqual(kept.sort(), [...seen].sort().slice(-2))
    for (const name of kept) assert.equal((await readBackup(join(directory, name))).header.clusterId, 'local')
  })
})
