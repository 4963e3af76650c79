import assert from 'node:assert/strict'
import { chmodSync, chownSync, cpSync, mkdirSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LockkeeperError } from '../../../src/client/index.js'
import { firstTokenAt } from '../../../src/machine/cluster/founding.js'
import { Machine } from '../../../src/machine/machine.js'
import { fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { ALL, Site, TIMEOUT_MS } from '../../support/harness/site.js'
import { writeBackup } from '../../unit/cluster/recovery/backup/write-backup.js'

const LONG = { timeout: 300_000 }
/** Several elections fit into this time. */
const ELECTIONS_MS = 3_000

async function onNode(site: Site, id: number, ...command: string[]) {
  return await site.run(...command, '--config', await site.file(id), '--node', `${id}`)
}

/** Resolves with the receipt that the cluster has for the card: `receipt` if it is charged now. */
async function charge(site: Site, receipt: string, addresses = site.addresses): Promise<string> {
  await using keeper = await site.connect(addresses)
  return await keeper.once('charge/17', () => receipt, { ttl: '24h', strict: true })
}

async function assertNoLeader(site: Site, ...ids: number[]): Promise<string> {
  await sleep(ELECTIONS_MS)
  const { code, stdout } = await site.run('status', '--connect', `${ids.map((id) => site.node(id).client)}`)
  assert.equal(code, EXIT.unavailable, stdout)
  return stdout
}

async function leaderOf(site: Site): Promise<number> {
  return JSON.parse((await site.run('status', '--wait', '1m', '--json')).stdout).leader
}

/** Its log is far ahead of that of a young cluster, in its term and in its index. */
async function oldBackup(site: Site): Promise<string> {
  const file = join(site.directory, 'backup')
  await writeBackup(new Machine(), file, new Date(Date.now() - 60_000).toISOString())
  return file
}

test(
  'a cluster is founded only by init on a majority, begins closed and private, and takes in the node that was forgotten',
  LONG,
  async () => {
    await using site = await Site.create({ tls: true })
    const { data } = site.node(1)
    mkdirSync(data)
    chmodSync(data, 0o755)
    const [, , third] = await Promise.all(ALL.map((id) => site.serve(id)))
    const remedies = /empty data director.*mount its volume.*lockkeeper restore.*lockkeeper init/s
    await eventually(
      'the node says that it waits',
      TIMEOUT_MS,
      () => remedies.exec(third!.stderr) ?? undefined,
    )
    const check = await site.run('members', 'sync', '--before-rollout', '--config', await site.file(1))
    assert.equal(check.code, 0, check.stderr)
    const refused = await Promise.all([site.run('lock', 'payout', '--', 'true'), site.run('show', 'payout')])
    for (const { stderr } of refused) assert.match(stderr, /empty data directory.*"lockkeeper status"/)

    assert.match((await onNode(site, 1, 'init')).stdout, /may found cluster site.*administrator.*"admin"/s)
    assert.match(await assertNoLeader(site, ...ALL), remedies)
    const least = firstTokenAt(Date.now())
    assert.equal((await onNode(site, 2, 'init')).code, 0)
    await site.voters(...ALL)
    {
      await using keeper = await site.connect()
      assert.ok(await keeper.withLock('payout', ({ token }) => token > least))
    }
    assert.equal((await site.run('transfer', '3')).code, 0, 'the forgotten node knows the members')
    const late = await onNode(site, 3, 'init')
    assert.deepEqual([late.code, /exists already, so nothing was written/.test(late.stdout)], [0, true])

    const names = readdirSync(data, { recursive: true, encoding: 'utf8' })
    assert.deepEqual(
      names.filter((name) => (statSync(join(data, name), { throwIfNoEntry: false })?.mode ?? 0) & 0o077),
      [],
    )

    const { enabled, roles } = JSON.parse((await site.run('auth', '--json')).stdout)
    assert.deepEqual([enabled, roles.map(({ name }) => name)], [true, ['backup', 'client', 'metrics']])
    const certs = join(site.directory, 'certs')
    const made = await site.run('certs', 'client', 'billing', '--directory', certs)
    assert.match(made.stderr, /"lockkeeper user set billing --role client"/)
    const asBilling = () => site.connect(site.addresses, { tls: join(certs, 'clients/billing') })
    await assert.rejects(asBilling(), { message: /has no role.*lockkeeper user set/ })
    await site.run('user', 'set', 'billing', '--role', 'client')
    await using billing = await asBilling()
    await using _lock = await billing.lock('payout')
    await assert.rejects(billing.forceRelease('payout'), { code: 'PERMISSION_DENIED' })
    assert.doesNotMatch((await site.run('status')).stdout, /Access control is off/)
    await site.run('auth', 'disable')
    assert.match((await site.run('status')).stdout, /Access control is off/)

    await site.kill(...ALL)
    const again = await onNode(site, 1, 'init')
    assert.deepEqual([again.code, /has the data of a node/.test(again.stderr)], [EXIT.fatal, true])
  },
)

test('a new cluster runs work once before its third node has started', LONG, async () => {
  await using site = await Site.create()
  await Promise.all([1, 2].map((id) => site.serve(id, { init: true })))
  assert.equal(await charge(site, 'first'), 'first')
})

fullTest('so does a cluster that is restored from a lower feature level', LONG, async () => {
  await using site = await Site.create()
  const file = await oldBackup(site)
  for (const id of [1, 2]) assert.equal((await onNode(site, id, 'restore', file)).code, 0)
  await Promise.all([1, 2].map((id) => site.serve(id)))
  assert.equal(await charge(site, 'first'), 'first')
})

fullTest('nodes whose volumes are all missing wait, and create no cluster', LONG, async () => {
  await using site = await Site.create()
  await Promise.all(ALL.map((id) => site.serve(id, { init: true })))
  await site.voters()
  await site.kill(...ALL)
  await Promise.all(ALL.map((id) => site.empty(id).then(() => site.serve(id))))
  assert.match(await assertNoLeader(site, ...ALL), /Nodes 1, 2, 3 have empty data directories/)
})

fullTest('a node that has heard of its cluster never names init, and init writes nothing', LONG, async () => {
  await using site = await Site.create()
  await site.serve(1, { listed: [1], init: true })
  await leaderOf(site)
  const node = await site.serve(2)
  await eventually(
    'the node says that it waits',
    TIMEOUT_MS,
    () => /members add/.exec(node.stderr) ?? undefined,
  )
  const statuses = [await assertNoLeader(site, 2), (await site.run('status')).stdout]
  for (const text of [node.stderr, ...statuses]) {
    assert.match(text, /mount its volume.*members add/s)
    assert.doesNotMatch(text, /lockkeeper init/)
  }
  assert.match((await onNode(site, 3, 'init')).stdout, /exists already, so nothing was written/)
  assert.equal(statSync(site.node(3).data, { throwIfNoEntry: false }), undefined)
})

for (const mistake of ['init', 'restore'] as const) {
  async function err(site: Site, id: number): Promise<void> {
    if (mistake === 'restore')
      assert.equal((await onNode(site, id, 'restore', await oldBackup(site))).code, 0)
    await site.serve(id, { init: mistake === 'init' })
  }

  for (const victim of ['was emptied', 'has never started'])
    fullTest(
      `${mistake} on a member that ${victim} loses nothing while the leader is down`,
      LONG,
      async () => {
        await using site = await Site.create()
        const first = victim === 'was emptied' ? ALL : [1, 2]
        await Promise.all(first.map((id) => site.serve(id, { init: true })))
        if (first === ALL) await site.voters()
        assert.equal(await charge(site, 'first'), 'first')
        await site.kill(3)
        if (first === ALL) await site.empty(3)
        const leader = await leaderOf(site)
        await site.kill(leader)
        await err(site, 3)
        await sleep(ELECTIONS_MS)
        await site.serve(leader)
        await site.voters()
        for (const address of site.addresses) assert.equal(await charge(site, 'second', [address]), 'first')
      },
    )

  fullTest(
    `${mistake} on a node that is being added founds no second cluster while the first is down`,
    LONG,
    async () => {
      await using site = await Site.create()
      await site.serve(1, { listed: [1], init: true })
      assert.equal(await charge(site, 'first'), 'first')
      await site.kill(1)
      await Promise.all([err(site, 2), site.serve(3)])
      await assertNoLeader(site, 2, 3)
      await assert.rejects(site.connect(site.addresses, { connectTimeoutMs: 1_000 }), LockkeeperError)
      await site.serve(1, { listed: [1] })
      assert.equal(await charge(site, 'second', [site.node(1).client]), 'first')
    },
  )
}

fullTest(
  'a backup is restored next to nodes that wait, and one that starts late keeps its copy',
  LONG,
  async () => {
    await using site = await Site.create()
    const file = await oldBackup(site)
    await Promise.all([1, 2].map((id) => site.serve(id)))
    for (const id of ALL) {
      const { code, stderr } = await onNode(site, id, 'restore', file)
      assert.equal(code, 0, stderr)
      if (id === 1) await assertNoLeader(site, 1, 2)
    }
    await charge(site, 'first')
    await site.serve(3)
    assert.deepEqual(await site.voters(), ALL)
    assert.equal(await charge(site, 'second', [site.node(3).client]), 'first')
  },
)

fullTest(
  'a restore that comes after the founding tells the operator to leave the data alone',
  LONG,
  async () => {
    await using site = await Site.create()
    const file = await oldBackup(site)
    for (const id of [1, 2]) assert.equal((await onNode(site, id, 'restore', file)).code, 0)
    await Promise.all(ALL.map((id) => site.serve(id)))
    await charge(site, 'first', [site.node(3).client])
    const { code, stderr } = await onNode(site, 3, 'restore', file)
    assert.equal(code, EXIT.fatal)
    assert.match(stderr, /nothing was written: cluster \S+ runs already, with node 3 as a member\. Leave/)
  },
)

fullTest('init refuses a certificate without the role of a node', LONG, async () => {
  await using site = await Site.create({ tls: true })
  const certs = join(site.directory, 'certs')
  await site.run('certs', 'client', 'plain', '--directory', certs)
  cpSync(join(certs, 'clients/plain'), join(certs, 'nodes/1/client'), { recursive: true })
  const { code, stderr } = await onNode(site, 1, 'init')
  assert.equal(code, EXIT.noInput)
  assert.match(stderr, /lacks the role "node".*administrator.*"admin"/)
})

fullTest(
  'what root writes belongs to the user of the node',
  { ...LONG, skip: process.getuid?.() !== 0 && 'it needs root' },
  async () => {
    await using site = await Site.create()
    chownSync(site.directory, 1_234, 1_234)
    await onNode(site, 1, 'init')
    await onNode(site, 2, 'restore', await oldBackup(site))
    for (const { data } of site.nodes.slice(0, 2)) {
      const names = ['', ...readdirSync(data, { recursive: true, encoding: 'utf8' })]
      assert.ok(names.length > 1)
      for (const name of names) assert.equal(statSync(join(data, name)).uid, 1_234, name)
    }
  },
)
