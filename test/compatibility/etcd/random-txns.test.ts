/** Sends the same random requests to Lockkeeper and to etcd. What Lockkeeper refuses is not sent to etcd, so it must have no effect. */
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import * as wire from '../../../src/gateway/etcd/wire/etcd.js'
import { Random } from '../../../src/testing/simulated/random.js'
import { effort } from '../../support/full-run.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { etcd, untilReady } from '../migrating/old-systems.js'
import { failureOf, message, operation, WireClient } from './wire-client.js'

const STEPS = 80
/** The last parts of keys, each with the lease that makes it a contender. */
const ENDINGS: Readonly<Record<string, string | undefined>> = {
  '42': '42',
  '2A': '42',
  '000000000000002a': '42',
  '1234567890123': '1234567890123',
  '11f71fb04cb': '1234567890123',
  '-7': '-7',
  fffffffffffffff9: '-7',
  '9999999999': undefined,
  plain: undefined,
}
const LEASES = ['42', '1234567890123', '-7']
const REFUSED =
  /^UNIMPLEMENTED (moving a key|a Txn that puts one key|a put that creates)|^INVALID_ARGUMENT lockkeeper: /

/** One of the two servers. Their revisions differ, so each is compared with those that it has shown. */
class ComparedServer {
  readonly #client: WireClient
  readonly #lastRead = new Map<string, wire.EtcdKeyValue>()

  constructor(client: WireClient) {
    this.#client = client
  }

  /** Resolves with the outcome in words, and the number of keys that it has changed. */
  async txn(keys: readonly string[], random: Random): Promise<{ outcome: string; changes: number }> {
    const used = [...new Set([random.pick(keys), random.pick(keys)])]
    const branch = () => random.some(used, 0.7).flatMap((key) => operationsOn(key, random))
    const compares = random.some(used, 0.9).map((key) => this.#compare(key, random))
    const call = this.#client.txn({ compares, success: branch(), failure: branch() })
    const failure = await failureOf(call)
    if (failure !== 'OK') return { outcome: failure, changes: 0 }
    const { succeeded, results } = await call
    let changes = 0
    const shown = results.map(({ response }) => {
      if (response!.$case === 'range') return [response!.value.count, response!.value.kvs.map(this.#shown)]
      changes += response!.$case === 'put' ? 1 : response!.value.deleted
      if (response!.$case === 'delete') return response!.value.prevKvs.map(this.#shown)
      return response!.value.prevKv && this.#shown(response!.value.prevKv)
    })
    return { outcome: JSON.stringify([succeeded, shown]), changes }
  }

  async keysBelow(name: string): Promise<wire.EtcdKeyValue[]> {
    const sorted = { sortTarget: wire.EtcdSortTarget.CREATE, sortOrder: wire.EtcdSortOrder.ASCEND }
    return (await this.#client.range({ key: `${name}/`, rangeEnd: `${name}0`, ...sorted })).kvs
  }

  async prefix(name: string): Promise<string[]> {
    return (await this.keysBelow(name)).map(this.#shown)
  }

  readonly #shown = (kv: wire.EtcdKeyValue): string => {
    this.#lastRead.set(kv.key.toString(), kv)
    return `${kv.key}=${kv.value} version ${kv.version} lease ${kv.lease}`
  }

  #compare(key: string, random: Random): wire.EtcdCompare {
    const target = random.integer(0, 4)
    const field = (['version', 'createRevision', 'modRevision', 'value', 'lease'] as const)[target]!
    const known = random.chance(0.6) ? this.#lastRead.get(key) : undefined
    const relation = random.pick([0, 0, 1, 2, 3])
    return message(wire.EtcdCompare, { key, target, relation, ...(known && { [field]: known[field] }) })
  }
}

const ownLeaseOf = (key: string) => ENDINGS[key.split('/')[1]!]

function operationsOn(key: string, random: Random): wire.EtcdOperation[] {
  const lease = (random.chance(0.5) && ownLeaseOf(key)) || random.pick(LEASES)
  const put = { key, value: random.pick(['x', 'y']), prevKv: true }
  const first = random.pick([
    operation('put', { ...put, lease }),
    operation('put', { ...put, ...(random.chance(0.3) ? { ignoreLease: true } : { lease }) }),
    operation('delete', { key, prevKv: true }),
    operation('range', { key, countOnly: random.chance(0.3) }),
  ])
  return random.chance(0.5) ? [first, operation('range', { key })] : [first]
}

async function compareRun(seed: number, ourClient: WireClient, theirClient: WireClient): Promise<void> {
  const name = `run${seed}`
  const keys = Object.keys(ENDINGS).map((ending) => `${name}/${ending}`)
  const [ours, theirs] = [new ComparedServer(ourClient), new ComparedServer(theirClient)]
  using ourWatches = ourClient.watches()
  using theirWatches = theirClient.watches()
  const compareEvents = async (count: number, where: string) => {
    const heard = await Promise.all(
      [ourWatches, theirWatches].map(({ next }) => Promise.all(Array.from({ length: count }, next))),
    )
    assert.deepEqual(heard[0]!.sort(), heard[1]!.sort(), where)
  }
  for (const key of keys) for (const watches of [ourWatches, theirWatches]) watches.create({ key })
  await compareEvents(keys.length, name)
  let [refused, changes] = [0, 0]
  for (let step = 0; step < STEPS; step++) {
    const actual = await ours.txn(keys, new Random(seed, step))
    const where = `seed ${seed}, step ${step}: ${actual.outcome}`
    if (REFUSED.test(actual.outcome)) refused++
    else
      assert.deepEqual({ where, ...actual }, { where, ...(await theirs.txn(keys, new Random(seed, step))) })
    if ((await theirs.keysBelow(name)).every(({ key, lease }) => ownLeaseOf(key.toString()) === lease))
      assert.deepEqual(await ours.prefix(name), await theirs.prefix(name), where)
    else assert.match(await failureOf(ours.prefix(name)), /^UNIMPLEMENTED a prefix with keys other/, where)
    await compareEvents(actual.changes, where)
    changes += actual.changes
  }
  assert.ok(
    refused < STEPS / 2 && changes > STEPS / 8,
    `seed ${seed}: ${refused} refused, ${changes} changes`,
  )
}

it('random Txns, ranges and watches of keys that end like leases get the replies of etcd', {
  skip: needs('etcd', 'etcdctl'),
}, async () => {
  using project = new PageProject()
  const system = await etcd(project)
  await using _ = system.server
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await untilReady(project, system)
  using ours = new WireClient(cluster.addresses)
  using theirs = new WireClient(new URL(system.env.ETCDCTL_ENDPOINTS!).host)
  for (const id of LEASES) for (const client of [ours, theirs]) await client.grant(id)
  for (let seed = 1; seed <= effort(4, 40); seed++) await compareRun(seed, ours, theirs)
})
