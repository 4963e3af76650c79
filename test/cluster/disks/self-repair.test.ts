// runner: full-only

import assert from 'node:assert/strict'
import { cp, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { Operator } from '../../../src/client/reading/operator.js'
import { memberName } from '../../../src/platform/member-id.js'
import { runCli } from '../../support/harness/cli.js'
import { flipByteOf, flipByteOfLog, writesAreCounted, zeroTailOfLog } from '../../support/harness/damage.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'
import { assertLogged } from '../../support/harness/logged.js'
import { areVoters } from '../../support/harness/voters.js'

const REPAIR_MS = 60_000
/** Several election timeouts: by then, a node that may vote has done so. */
const ELECTIONS_MS = 5_000

type Damage = (directory: string, cluster: LocalCluster) => Promise<void>

const LOSSES: readonly [what: string, damage: Damage, says: RegExp][] = [
  ['its directory is empty', empty, /the cluster knows this node on another disk/],
  ['a byte has changed', (directory) => flipByteOfLog(directory), /the log on disk is damaged: write/],
  ['its end reads as zeros', (directory) => zeroTailOfLog(directory), /the log on disk is damaged at key/],
  ['its database is an earlier copy', rollBack, /the newest one found is write \d+: later writes are lost/],
  ['its directory is empty again', empty, /the cluster knows this node on another disk/],
]

/** For when node 3 is member 5003. */
const CHANGES: readonly [command: string, exit: number, says: RegExp][] = [
  ['members remove 3', 64, /there is no member 3: node 3 lost its disk, and rejoined as 3#5/],
  ['transfer 3', 64, /rejoined as 3#5/],
  ['members promote 3', 64, /rejoined as 3#5/],
  ['members remove 7', 0, /^Node 7 is not a member; nothing was changed\. The members are 1, 2, 3#5\.$/m],
]

test('a node that has lost acknowledged data is rebuilt while the cluster serves (faults 17, 25, 26, 30)', {
  timeout: 240_000,
}, async (t) => {
  await using cluster = await LocalCluster.start({ checkpointMiB: 1 })
  const node = cluster.node(3)
  const directory = cluster.dataDirectory(3)
  await using load = await Load.start(cluster, [cluster.node(1), cluster.node(2)])
  for (const [k, [what, damage, says]] of LOSSES.entries()) {
    await load.progress()
    if (damage === rollBack) {
      // The copy of a running node could have a hole in its log, which is another kind of damage.
      await node.stop()
      await cp(directory, join(cluster.directory, 'earlier'), { recursive: true })
      await node.start()
      await cluster.settled()
    }
    await load.progress()
    await writesAreCounted(directory)
    await node.kill()
    await damage(directory, cluster)
    const from = node.output().length
    const beganMs = performance.now()
    await node.start()
    const member = 3 + 1_000 * (k + 1)
    await areVoters(cluster, [member])
    t.diagnostic(`${what}: rejoined after ${Math.round(performance.now() - beganMs)} ms, as member ${member}`)
    await assertLogged(node, says, from)
    assert.ok((await readdir(directory)).includes('quarantine'))
    await load.progress()
  }
  for (const [command, exit, says] of CHANGES) {
    const ended = await runCli([...command.split(' '), '--connect', cluster.clientAddresses.join()])
    assert.equal(ended.code, exit)
    assert.match(ended.stdout + ended.stderr, says)
  }
  // It is needed: without its vote there is no majority.
  await assertNothingLost(t, load)
  await cluster.node(1).kill()
  await using keeper = await connect(cluster.addresses)
  await keeper.withLock('after all', () => {})
})

test('a node whose disk is replaced by an earlier copy is rebuilt, follower or leader (fault 26)', {
  timeout: 240_000,
}, async (t) => {
  await using cluster = await LocalCluster.start({ checkpointMiB: 1 })
  const node = cluster.node(3)
  const directory = cluster.dataDirectory(3)
  const copy = join(cluster.directory, 'earlier')
  await using load = await Load.start(cluster, [cluster.node(1), cluster.node(2)])
  using operator = new Operator(cluster.clientAddresses)
  for (const [k, role] of ['follower', 'leader'].entries()) {
    const [member, successor] = [3 + 1_000 * k, 3 + 1_000 * (k + 1)]
    await load.progress()
    await node.stop()
    await cp(directory, copy, { recursive: true })
    await node.start()
    const to = role === 'leader' ? member : 1
    await operator.change('transferLeadership', { id: to }, ({ leaderId }) => leaderId === to)
    await load.progress()
    await node.kill()
    await empty(directory)
    await rename(copy, directory)
    const from = node.output().length
    const beganMs = performance.now()
    await node.start()
    await areVoters(cluster, [successor])
    t.diagnostic(
      `${role}: rejoined after ${Math.round(performance.now() - beganMs)} ms, as member ${successor}`,
    )
    const found = new RegExp(
      `node ${memberName(member)} had entry (\\d+) on disk, and its log now ends with entry (\\d+)`,
    )
    await assertLogged(node, found, from)
    const [, had = 0, has = 0] = found.exec(node.output(from)) ?? []
    assert.ok(Number(had) > Number(has), node.output(from))
    await assertLogged(node, /this node has lost data and cannot continue as the same member/, from)
    await load.progress()
  }
  await assertNothingLost(t, load)
  await cluster.node(1).kill()
  await using keeper = await connect(cluster.addresses)
  await keeper.withLock('after all', () => {})
})

test('a node is rebuilt each time that the same earlier copy of its disk comes back (fault 26)', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  await using keeper = await connect(cluster.addresses)
  const node = cluster.node(3)
  const directory = cluster.dataDirectory(3)
  const copy = join(cluster.directory, 'earlier')
  await keeper.withLock('before', () => {})
  await cluster.settled()
  await node.stop()
  await rename(directory, copy)
  await node.start()
  await areVoters(cluster, [1_003])
  for (const member of [2_003, 3_003]) {
    await node.stop()
    await empty(directory)
    await cp(copy, directory, { recursive: true })
    await node.start()
    await areVoters(cluster, [member])
  }
  await assertLogged(node, /node 3 has rejoined as 3#2, and this disk is a copy from before that/)
})

/** Works until no checkpoint is caused by the registration of disks any more: later entries are in the log only. */
async function passEarlyCheckpoints(cluster: LocalCluster, keeper: Keeper): Promise<void> {
  const written = (): number[] =>
    cluster.nodes.map((node) => node.output().split('checkpoint written').length - 1)
  for (let before: number[] | undefined; ;) {
    for (const endMs = performance.now() + 2_000; performance.now() < endMs;)
      await keeper.withLock('before', () => {})
    const now = written()
    if (now.every((count, k) => count > 0 && count === before?.[k])) return
    before = now
  }
}

test('nodes that are all damaged at the same entry wait, change nothing, and vote for nobody (fault 31)', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start({ logLevel: 'debug' })
  await using keeper = await connect(cluster.addresses, { ttlMs: 120_000 })
  await passEarlyCheckpoints(cluster, keeper)
  let token = 0
  for (let k = 0; k < 200; k++) token = await keeper.withLock(`kept/${k}`, async (lock) => lock.token)
  await Promise.all(cluster.nodes.map((node) => node.kill()))
  const kept = join(cluster.directory, 'kept')
  for (const { id } of cluster.nodes) {
    await cp(cluster.dataDirectory(id), join(kept, String(id)), { recursive: true })
    await flipByteOf('kept/150', cluster.dataDirectory(id))
  }
  const temporary = join(cluster.directory, 'temporary')
  await mkdir(temporary)
  const starts = cluster.nodes.map((node) => node.start({ TMPDIR: temporary }).catch((error: Error) => error))
  for (const node of cluster.nodes)
    await eventually(`node ${node.id} reports the missing entry`, REPAIR_MS, () =>
      /can't be restored from the peers yet/.test(node.output()) &&
      /no node that responds has entry \d+ of term \d+/.test(node.output())
        ? true
        : undefined,
    )
  await sleep(ELECTIONS_MS)
  for (const node of cluster.nodes) {
    assert.ok(node.isRunning)
    assert.doesNotMatch(node.output(), /is ready.*is ready/s)
    assert.ok(!(await readdir(cluster.dataDirectory(node.id))).includes('quarantine'))
  }
  assert.equal((await readdir(temporary)).length, 3, 'each reads a copy of its disk')
  await Promise.all(cluster.nodes.map((node) => node.stop()))
  await Promise.all(starts)
  assert.deepEqual(await readdir(temporary), [])

  // Two disks are put back as they were: they are a majority, and the third is rebuilt from them.
  for (const id of [1, 2]) {
    await rm(cluster.dataDirectory(id), { recursive: true })
    await cp(join(kept, String(id)), cluster.dataDirectory(id), { recursive: true })
  }
  await Promise.all(cluster.nodes.map((node) => node.start()))
  await areVoters(cluster, [1_003])
  assert.ok((await keeper.withLock('kept/0', async (lock) => lock.token)) > token)
})

test('a repaired node that an operator has removed stays out when it is started again', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  await using keeper = await connect(cluster.addresses)
  await keeper.withLock('before', () => {})
  const node = cluster.node(3)
  await node.kill()
  await empty(cluster.dataDirectory(3))
  await node.start()
  await areVoters(cluster, [1_003])
  using operator = new Operator(cluster.clientAddresses)
  await operator.change('removeMember', { id: 1_003 }, () => false)
  await node.kill()
  const from = node.output().length
  await node.start()
  await eventually('the node sees that it was removed', REPAIR_MS, () =>
    /the node was removed from the cluster and stays out/.test(node.output(from)) ? true : undefined,
  )
  const { members } = await operator.members()
  assert.deepEqual(members.map(({ id }) => id).sort(), [1, 2])
})

async function rollBack(directory: string, cluster: LocalCluster): Promise<void> {
  await rm(join(directory, 'db'), { recursive: true })
  await cp(join(cluster.directory, 'earlier', 'db'), join(directory, 'db'), { recursive: true })
}

async function empty(directory: string): Promise<void> {
  await rm(directory, { recursive: true })
}
