// runner: full-only

import assert from 'node:assert/strict'
import { cp, readdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { type Keeper, type Lock, LockkeeperError } from '../../../src/client/index.js'
import { restoreBackup } from '../../../src/cluster/recovery/backup/restore.js'
import { Machine } from '../../../src/machine/machine.js'
import { flipByteOf } from '../../support/harness/damage.js'
import { eventually } from '../../support/harness/eventually.js'
import { ALL, Site, type SiteOptions, TIMEOUT_MS } from '../../support/harness/site.js'
import { writeBackup } from '../../unit/cluster/recovery/backup/write-backup.js'

const TTL_MS = 900_000

type Founded = 'as one' | 'as three' | 'by a restore'

/** How node 1 is started on its empty disk. Peers that restart are down until it is ready. */
type Loss = readonly [file: 'lists all' | 'lists itself', mistake: 'init' | '', peers: 'run' | 'restart']

// biome-ignore format: a table
const TABLE: readonly [Founded, SiteOptions, losses: readonly Loss[]][] = [
  ['as one',       { tls: false, listenApart: false, readOnly: false },
    [['lists itself', 'init', 'run'],           ['lists all', '', 'run'], ['lists itself', 'init', 'run']]],
  ['as one',       { tls: true,  listenApart: true,  readOnly: true },
    [['lists itself', 'init', 'restart'],       ['lists all', '', 'run'], ['lists all', '', 'restart']]],
  ['as three',     { tls: false, listenApart: true,  readOnly: false },
    [['lists itself', 'init', 'run'],           ['lists all', 'init', 'restart'],   ['lists itself', '', 'run']]],
  ['as three',     { tls: true,  listenApart: false, readOnly: true },
    [['lists all', 'init', 'run'],              ['lists itself', 'init', 'run'],    ['lists itself', 'init', 'restart']]],
  ['by a restore', { tls: false, listenApart: false, readOnly: true },
    [['lists itself', '', 'run'],     ['lists all', 'init', 'run'],       ['lists itself', 'init', 'run']]],
  ['by a restore', { tls: true,  listenApart: true,  readOnly: false },
    [['lists itself', '', 'restart'], ['lists all', 'init', 'run'],       ['lists itself', 'init', 'run']]],
]

describe('lost disks (faults 17, 30, 31)', { concurrency: 2, timeout: 900_000 }, () => {
  it('every value in the table meets every value of the other columns', () => {
    const rows = TABLE.flatMap(([founded, options, losses]) =>
      losses.map((loss, k) => [founded, ...Object.values(options), k, ...loss]),
    )
    const count = (...columns: number[]) => new Set(rows.map((row) => columns.map((k) => row[k]).join())).size
    for (const one of rows[0]!.keys())
      for (let other = 0; other < one; other++)
        assert.equal(count(one, other), count(one) * count(other), `columns ${other} and ${one}`)
  })

  for (const [founded, options, losses] of TABLE)
    it(`node 1 of a cluster founded ${founded}, ${JSON.stringify(options)}, rejoins three times and grants no held lock`, async () => {
      await using site = await Site.create(options)
      await found(site, founded)
      await using keeper = await site.connect(site.addresses, { ttlMs: TTL_MS })
      const held = await keeper.lock('payout')
      if (options.readOnly && options.listenApart) await damageAll(site, keeper)
      for (const loss of losses) {
        await lose(site, loss)
        await assertHeld(site, held)
      }
    })

  it('a copy of the disk from before the cluster grew is given up', async () => {
    await using site = await Site.create()
    const { data } = site.node(1)
    await site.serve(1, { listed: [1], init: true })
    await using keeper = await site.connect(site.addresses, { ttlMs: TTL_MS })
    await site.kill(1)
    await cp(data, `${data}.copy`, { recursive: true })
    await found(site, 'as one')
    const held = await keeper.lock('payout')
    await site.kill(1)
    await site.empty(1)
    await rename(`${data}.copy`, data)
    await site.serve(1, { listed: [1] })
    await site.voters(1_001)
    await assertHeld(site, held)
  })

  it('new nodes found a second cluster if init is run on both while the first is down, and status fails', async () => {
    await using site = await Site.create()
    await site.serve(1, { listed: [1], init: true })
    await using keeper = await site.connect([site.node(1).client], { ttlMs: TTL_MS })
    const held = await keeper.lock('payout')
    await site.kill(1)
    await Promise.all([2, 3].map((id) => site.serve(id, { init: true })))
    await (await site.connect()).close()
    const first = await site.serve(1, { listed: [1] })
    await eventually(
      'they meet',
      TIMEOUT_MS,
      () => first.stderr.match(/belongs to another cluster/) ?? undefined,
    )
    const { code, stdout } = await site.run('status')
    assert.equal(code, EXIT.config)
    assert.match(stdout, /^Two clusters have the name site/)
    await using other = await site.connect([site.node(1).client])
    assert.equal((await other.get('payout')).holders[0]?.token, held.token, 'node 1 keeps its disk')
    await site.kill(2, 3)
  })
})

async function found(site: Site, founded: Founded): Promise<void> {
  if (founded === 'by a restore') await restore(site)
  if (founded === 'as one') await grow(site)
  else await Promise.all(ALL.map((id) => site.serve(id, { init: true })))
  await site.voters()
}

async function grow(site: Site): Promise<void> {
  await Promise.all(ALL.map((id) => site.serve(id, { listed: [id], init: id === 1 })))
  for (const id of [2, 3]) await site.add(id)
}

async function restore(site: Site): Promise<void> {
  const file = join(site.directory, 'backup')
  await writeBackup(new Machine(), file, new Date(Date.now() - 60_000).toISOString())
  for (const { id, data } of site.nodes)
    await restoreBackup(file, {
      clusterId: 'site',
      nodeId: id,
      voters: ALL,
      directory: data,
      wallMs: () => Date.now(),
    })
}

/** Empties the disk of node 1, and resolves when it has rejoined. Meanwhile new clients try to get the held lock. */
async function lose(site: Site, [file, mistake, peers]: Loss): Promise<void> {
  const before = (await site.voters()).find((id) => id % 1_000 === 1)
  await site.kill(...(peers === 'run' ? [1] : ALL))
  await site.empty(1)
  const listed = file === 'lists all' ? ALL : [1]
  // A file that lists only this node keeps `init` from seeing the running cluster, and no safeguard is quick enough then.
  await site.serve(1, { listed, init: mistake === 'init' && (listed === ALL || peers === 'restart') })
  if (peers === 'restart') await Promise.all([2, 3].map((id) => site.serve(id, { listed: [id] })))
  // With its peers down, node 1 may have founded a cluster: then only a client that knows them too can tell.
  const addresses = peers === 'run' ? [site.node(1).client] : site.addresses
  const rejoined = site.voters(before! + 1_000).then(() => true)
  do
    assert.equal(
      await tokenFrom(site, addresses),
      undefined,
      `two holders: ${file} ${mistake}, peers ${peers}`,
    )
  while (!(await Promise.race([rejoined, sleep(400, false)])))
}

/** The token with which a new client is granted the lock; undefined if it is not. */
async function tokenFrom(site: Site, addresses: string[]): Promise<number | undefined> {
  try {
    await using keeper = await site.connect(addresses, { connectTimeoutMs: 4_000 })
    return (await keeper.tryLock('payout'))?.token
  } catch (error) {
    if (error instanceof LockkeeperError) return undefined
    throw error
  }
}

/** Node 1 has the state of the others. */
async function assertHeld(site: Site, held: Lock): Promise<void> {
  await using other = await site.connect([site.node(1).client])
  assert.equal(held.state, 'held')
  assert.equal(await other.tryLock('payout'), null)
  assert.ok((await other.withLock('next', ({ token }) => token)) > held.token)
}

/** Damages another entry on each disk. No file lists another node, so the nodes find each other by their disks. */
async function damageAll(site: Site, keeper: Keeper): Promise<void> {
  const names = Array.from({ length: 90 }, (_, k) => `kept/${100 + k}`)
  for (const name of names) {
    await keeper.lock(name)
    // A node that lags writes several entries at once, and one damaged byte would affect them all.
    const { commitIndex } = await keeper.status()
    const hasIt = async (address: string) =>
      (await keeper.status(address)).commitIndex >= commitIndex || undefined
    if (name.endsWith('0'))
      for (const address of site.addresses)
        await eventually('it has the entry', TIMEOUT_MS, () => hasIt(address))
  }
  await site.kill(...ALL)
  for (const { id, data } of site.nodes) await flipByteOf(names[20 * id + 5]!, data)
  assert.equal((await site.run('verify', '--data', site.node(1).data)).code, EXIT.damaged)
  const nodes = await Promise.all(ALL.map((id) => site.serve(id, { listed: [id] })))
  assert.ok(nodes.some(({ stderr }) => stderr.includes('the disk is restored')))
  for (const name of names) assert.equal((await keeper.get(name)).holders.length, 1)
  for (const { data } of site.nodes) assert.doesNotMatch(`${await readdir(data)}`, /copy/)
}
