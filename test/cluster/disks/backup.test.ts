import assert from 'node:assert/strict'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { firstTokenAt } from '../../../src/machine/cluster/founding.js'
import { fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'
import { UnaryError, UnarySession } from '../../support/harness/unary-session.js'
import { verify } from '../../support/harness/verify.js'

const LONG_TTL_MS = 60_000
const CATCH_UP_MS = 20_000

async function cli(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli(args)
  assert.equal(code, 0, stderr)
  return stdout
}

function refusedWith(code: string) {
  return (error: unknown): boolean => error instanceof UnaryError && error.code === code
}

/** A configuration of `cluster`, whose processes are stopped, for a cluster with this name and its own directories. */
async function renamed(cluster: LocalCluster, name: string): Promise<string> {
  const text = await readFile(join(cluster.directory, 'node-1.yaml'), 'utf8')
  const file = join(cluster.directory, `${name}.yaml`)
  await writeFile(file, text.replace(/id: old$/m, `id: ${name}`).replaceAll('/data-', `/${name}-`))
  return file
}

test('a cluster that is lost is restored from its backup, and grants no token twice (faults 32, 42)', {
  timeout: 120_000,
}, async (t) => {
  await using old = await LocalCluster.start({ clusterId: 'old' })
  await using fresh = await LocalCluster.create({ clusterId: 'fresh' })
  const file = join(old.directory, 'backup')
  let newestToken = 0
  using session = new UnarySession(old.clientAddress(1))
  await session.open(LONG_TTL_MS)
  {
    await using load = await Load.start(old)
    await load.progress()
    const before = await session.acquire('held/before', 0)
    const backup = JSON.parse(await cli('backup', file, '--json', '--connect', old.clientAddress(2)))
    assert.equal((await stat(file)).mode & 0o777, 0o600)
    t.diagnostic(JSON.stringify(backup))
    assert.equal(backup.cluster, 'old')
    assert.ok(backup.nextToken > before, 'the backup is not older than the request')
    // The cluster continues, and is destroyed only then.
    await load.progress()
    newestToken = await session.acquire('held/after', 0)
    assert.ok(newestToken > backup.nextToken, 'the backup does not contain this grant')
    assert.deepEqual(await load.stop(), ['held/after', 'held/before'])
    assert.deepEqual([load.history.failures, verify(load.history.passages)], [[], []])
    for (const { token = 0 } of load.history.passages) newestToken = Math.max(newestToken, token)
  }
  using late = new UnarySession(old.clientAddress(3))
  await late.open(LONG_TTL_MS)
  await Promise.all(old.nodes.map((node) => node.kill()))

  for (const { id } of fresh.nodes) {
    const config = join(fresh.directory, `node-${id}.yaml`)
    t.diagnostic(await cli('restore', file, '--config', config, '--node', String(id)))
  }
  await Promise.all(fresh.nodes.map((node) => node.start()))
  await fresh.leader()

  await using load = await Load.start(fresh)
  await using keeper = await connect(fresh.addresses)
  const lock = await keeper.lock('held/after', { waitMs: 0 })
  assert.ok(lock.token > newestToken, `${lock.token} after ${newestToken}`)
  // Every session has ended, whether the backup contained it or not, and no new one gets its id.
  for (const known of [session, late]) {
    using again = known.at(fresh.clientAddress(2))
    await assert.rejects(again.keepAlive(), refusedWith('SESSION_EXPIRED'))
  }
  await lock.release()
  await assertNothingLost(t, load)
  for (const { token } of load.history.passages) assert.ok(token === undefined || token > newestToken)
})

fullTest(
  'a backup can be restored twice by the same steps, and the second cluster grants greater tokens than the first',
  {
    timeout: 120_000,
  },
  async (t) => {
    await using old = await LocalCluster.start({ clusterId: 'old' })
    const file = join(old.directory, 'backup')
    await cli('backup', file, '--connect', old.addresses)
    using first = new UnarySession(old.clientAddress(1))
    await first.open(LONG_TTL_MS)
    const tokens = [await first.acquire('a', 0)]
    await Promise.all(old.nodes.map((node) => node.kill()))
    for (const clusterId of ['second', 'third']) {
      await using cluster = await LocalCluster.create({ clusterId })
      for (const { id } of cluster.nodes) {
        const config = join(cluster.directory, `node-${id}.yaml`)
        await cli('restore', file, '--config', config, '--node', String(id))
      }
      // The greatest token that was granted is stored nowhere else.
      await Promise.all(cluster.nodes.map((node) => node.start()))
      await cluster.leader()
      using session = new UnarySession(cluster.clientAddress(1))
      await session.open(LONG_TTL_MS)
      for (const name of ['a', 'b', 'c']) tokens.push(await session.acquire(name, 0))
      await Promise.all(cluster.nodes.map((node) => node.kill()))
      await Promise.all(cluster.nodes.map((node) => node.start()))
      await cluster.leader()
      using again = session.at(cluster.clientAddress(2))
      tokens.push(await again.acquire('d', 0))
    }
    t.diagnostic(tokens.join(' '))
    assert.deepEqual(
      [...new Set(tokens)].sort((a, b) => a - b),
      tokens,
    )
  },
)

fullTest(
  'a node that was not restored and starts empty gets the state from the others',
  {
    timeout: 60_000,
  },
  async () => {
    await using old = await LocalCluster.start({ clusterId: 'old', nodes: 1 })
    await using fresh = await LocalCluster.create({ clusterId: 'fresh' })
    const file = join(old.directory, 'backup')
    const takenAtMs = Date.now()
    await cli('backup', file, '--connect', old.addresses)
    for (const id of [1, 2]) {
      await cli('restore', file, '--config', join(fresh.directory, `node-${id}.yaml`), '--node', String(id))
    }
    await Promise.all(fresh.nodes.map((node) => node.start()))
    const { id: leader } = await fresh.leader()
    await eventually('node 3 catches up', CATCH_UP_MS, async () => {
      const [{ appliedIndex = 0 } = {}, { commitIndex = 1 } = {}] = await Promise.all(
        [3, leader].map((id) => fresh.status(id)),
      )
      return appliedIndex >= commitIndex || undefined
    })
    // It replies from its own state, whose revisions begin where those of the others do.
    using session = new UnarySession(fresh.clientAddress(3))
    await session.open(LONG_TTL_MS)
    assert.ok((await session.acquire('a', 0)) > firstTokenAt(takenAtMs))
  },
)

test('a backup that would do harm is not restored, and the error says why', { timeout: 60_000 }, async () => {
  await using old = await LocalCluster.start({ clusterId: 'old', nodes: 1 })
  const file = join(old.directory, 'backup')
  assert.match(
    await cli('backup', file, '--connect', old.addresses),
    /^Saved cluster old to .*, up to log entry \d+ \(term 1\), next token 1\.$/m,
  )
  for (const wrong of [old.directory, join(file, 'below')]) {
    const { code, stderr } = await runCli(['backup', wrong, '--connect', old.addresses])
    assert.equal(code, EXIT.fatal)
    assert.match(stderr, /cannot write .*: give the path of a file in an existing directory/)
  }
  await old.node(1).stop()

  const same = await runCli(['restore', file, '--config', join(old.directory, 'node-1.yaml'), '--node', '1'])
  assert.equal(same.code, EXIT.config)
  assert.match(same.stderr, /must have another name.*change cluster\.id/)

  const config = await renamed(old, 'fresh')
  const restore = (from: string) => runCli(['restore', from, '--config', config, '--node', '1'])
  const bytes = await readFile(file)
  bytes[bytes.length >> 1]! ^= 1
  await writeFile(`${file}.flipped`, bytes)
  const missing = await restore(`${file}.missing`)
  assert.equal(missing.code, EXIT.noInput)
  assert.match(missing.stderr, /cannot read the backup .*missing.*: check its path/)
  const directory = await restore(old.directory)
  assert.equal(directory.code, EXIT.noInput)
  assert.match(directory.stderr, /cannot read the backup .* is a directory\): check its path/)
  const flipped = await restore(`${file}.flipped`)
  assert.equal(flipped.code, EXIT.damaged)
  assert.match(flipped.stderr, /its checksum does not match/)

  assert.equal((await restore(file)).code, 0)
  const twice = await restore(file)
  assert.equal(twice.code, EXIT.fatal)
  assert.match(twice.stderr, /it is not empty\): give the new node a directory of its own/)
})

fullTest('a backup fails without a node, and without a majority', { timeout: 60_000 }, async () => {
  await using cluster = await LocalCluster.start()
  await Promise.all([cluster.node(1).kill(), cluster.node(2).kill()])
  const file = join(cluster.directory, 'backup')
  await writeFile(file, 'an earlier backup')
  const { code, stderr } = await runCli(['backup', file, '--connect', cluster.addresses])
  assert.equal(code, EXIT.unavailable)
  for (const address of cluster.clientAddresses) assert.ok(stderr.includes(address), stderr)
  assert.equal(await readFile(file, 'utf8'), 'an earlier backup')
})

fullTest('if a node is frozen, the backup comes from another one', { timeout: 60_000 }, async () => {
  await using cluster = await LocalCluster.start()
  cluster.node(1).freeze()
  const file = join(cluster.directory, 'backup')
  assert.match(await cli('backup', file, '--connect', cluster.addresses), /^Saved cluster local to /)
})

fullTest(
  'a cluster that has lost its majority is restored from a survivor that lagged, and grants no token twice',
  {
    timeout: 180_000,
  },
  async () => {
    await using old = await LocalCluster.start({ clusterId: 'old' })
    const file = join(old.directory, 'survivor')
    const backup = ['backup', '--data', old.dataDirectory(3), '--json', file]
    assert.equal((await runCli(backup)).code, EXIT.noInput, 'the node is running')
    await using keeper = await connect(old.addresses, { ttlMs: LONG_TTL_MS })
    // From now on nothing is committed without the disk of node 3.
    await old.node(2).stop()
    const known = await keeper.withLock('a', ({ token }) => token)
    await old.node(3).kill()
    await old.node(2).start()
    await keeper.withLock('a', () => {})
    const missed = await keeper.withLock('a', ({ token }) => token)
    await keeper.close({ waitFor: 'work' })
    await Promise.all(old.nodes.map((node) => node.kill()))

    const verifyDisk = () => cli('verify', '--data', old.dataDirectory(3))
    const before = await verifyDisk()
    const { code, stdout, stderr } = await runCli(backup)
    assert.equal(code, 0, stderr)
    const { nextToken, index } = JSON.parse(stdout)
    assert.equal(nextToken, known + 1, 'it has the log after the checkpoint')
    assert.match(stderr, new RegExp(`Changes after log entry ${index} .* are lost`))
    assert.equal(await verifyDisk(), before)

    await using next = await LocalCluster.create({ clusterId: 'next', nodes: 1 })
    await cli('restore', file, '--config', join(next.directory, 'node-1.yaml'), '--node', '1')
    await next.node(1).start()
    await next.leader()
    await using successor = await connect(next.addresses)
    assert.ok((await successor.lock('a')).token > missed)
  },
)
