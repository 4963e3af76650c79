// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import {
  ClaimRole,
  ListClaimsResponse,
  ListNamesResponse,
  WatchResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import { Inspection } from '../../../src/service/calls/inspection.js'
import { StateReads } from '../../../src/service/requests/state-reads.js'
import { WatchedName } from '../../../src/service/watch/watched-name.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire as claim, SHARED } from '../machine/commands.js'
import { HandDrivenNode, open } from '../replica/hand-driven.js'
import { anonymousCaller } from './anonymous-caller.js'

const NAMES = { prefix: '', after: '', pageSize: 0 }

/** A node on which each turn does one step of the work of its clients. */
async function nodeInSlices() {
  const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
  const { servedClients } = node
  return { node, inspection: new Inspection(servedClients, new StateReads(servedClients), NO_PORTS) }
}

let slot = 0
function acquire(node: HandDrivenNode, name: string, data = ''): void {
  const numbers = { session: 1, key: 7, slot: slot++, seq: 1 }
  node.submit(claim(1, { ...numbers, names: [name], mode: SHARED, waitMs: 0, data }))
}

it('the first read of a new cluster sees its feature level', async () => {
  const node = await HandDrivenNode.start({ isFounder: true })
  const levels: number[] = []
  const reads = new StateReads(node.servedClients)
  node.diskStalled = true
  for (let writes = 0; writes < 20; writes++) {
    void reads.confirm(anonymousCaller(node.replica, 'test')).then(() => levels.push(node.machine.level))
    await node.clock.pass(10)
    await node.sync()
  }
  assert.deepEqual([...new Set(levels)], [node.machine.levelMax])
})

describe('reads that arrive together', () => {
  it('are confirmed together, and answered in turn for each connection', async () => {
    const { node, inspection } = await nodeInSlices()
    let confirmed = 0
    const confirmRead = node.replica.confirmRead.bind(node.replica)
    node.replica.confirmRead = (answer) => {
      confirmed++
      confirmRead(answer)
    }
    const answered: string[] = []
    const ask = (connection: string): void =>
      void inspection
        .listNames(NAMES, anonymousCaller(node.replica, connection))
        .then(() => answered.push(connection))
    for (let k = 0; k < 20; k++) ask('greedy')
    ask('modest')
    await node.clock.turn()
    const first = [...answered]
    for (let k = 0; k < 40 && answered.length < 21; k++) await node.clock.pass(1)
    assert.equal(confirmed, 1)
    assert.ok(first.length <= 1, 'in one turn')
    assert.deepEqual(answered.slice(0, 3), ['greedy', 'modest', 'greedy'])
    assert.equal(answered.length, 21)
  })

  it('do not keep their requests in memory once they are cancelled', async () => {
    const { node, inspection } = await nodeInSlices()
    const cancels: (() => void)[] = []
    const before = heapBytes()
    const refused = Array.from({ length: 200 }, () => {
      const caller = anonymousCaller(node.replica, 'test', (cancel) => cancels.push(cancel))
      const request = { ...NAMES, padding: Array<number>(20_000).fill(1) }
      return inspection.listNames(request, caller).catch(() => undefined)
    })
    await node.clock.turn()
    const waiting = heapBytes() - before
    for (const cancel of cancels.splice(0)) cancel()
    await Promise.all(refused)
    const kept = heapBytes() - before
    assert.ok(kept < waiting / 4, `${kept} of ${waiting} bytes`)
    await node.clock.pass(1)
  })
})

describe('claims on many names, each of which needs a check of the permission,', () => {
  it('are few in a page, in the state of a name, and in a response of a watch', async () => {
    const { node, inspection } = await nodeInSlices()
    node.submit(open(7, 60_000))
    const names = Array.from({ length: LIMITS.namesPerClaimMax }, (_, k) => `${k}`)
    for (let slot = 0; slot < 100; slot++)
      node.submit(claim(1, { key: 7, slot, seq: 1, names, mode: SHARED }))
    await node.clock.pass(500)
    const caller = anonymousCaller(node.replica)
    const reads = [
      inspection.listClaims({ name: '0', role: ClaimRole.HOLDER, after: 0, pageSize: 1_000 }, caller),
      inspection.listNames({ ...NAMES, pageSize: 1_000 }, caller),
    ] as const
    await node.clock.pass(10)
    const watched = new WatchedName(node.servedClients.context, '0', caller.principal)
    const counts = [
      ListClaimsResponse.decode(await reads[0]).claims,
      ListNamesResponse.decode(await reads[1]).names.flatMap(({ holders }) => holders),
      WatchResponse.decode(watched.state().bytes).state!.holders,
      WatchResponse.decode(watched.changes(1, node.machine.revision).bytes).changes,
    ].map(({ length }) => length)
    assert.deepEqual(counts, [15, 7, 7, 32])
  })
})

describe('a page', () => {
  it('has few claims with many permits, whose numbers take little room but long to convert to JSON', async () => {
    const { node, inspection } = await nodeInSlices()
    node.submit(open(7, 60_000))
    const mode = { kind: 'permits', permits: 1_024, capacity: 65_536 } as const
    for (let slot = 0; slot < 64; slot++)
      node.submit(claim(1, { key: 7, slot, seq: 1, names: ['pool'], mode }))
    await node.clock.pass(500)
    const request = { name: 'pool', role: ClaimRole.HOLDER, after: 0, pageSize: 1_000 }
    const asked = inspection.listClaims(request, anonymousCaller(node.replica))
    await node.clock.pass(10)
    const { claims, hasMore } = ListClaimsResponse.decode(await asked)
    assert.deepEqual([claims.length, hasMore], [30, true])
  })

  it('counts the attributes of names without claims, which have many fields', async () => {
    const { node, inspection } = await nodeInSlices()
    node.submit(open(7, 60_000))
    for (let slot = 0; slot < 600; slot++)
      node.submit({
        op: 'suspend',
        session: 1,
        key: 7,
        slot,
        seq: 1,
        name: `${slot}`,
        forMs: 60_000,
        note: '',
      })
    await node.clock.pass(500)
    const asked = inspection.listNames({ ...NAMES, pageSize: 1_000 }, anonymousCaller(node.replica))
    await node.clock.pass(10)
    const { names, hasMore } = ListNamesResponse.decode(await asked)
    assert.deepEqual([names.length, hasMore], [500, true])
  })

  it('has no more names and claims than can be encoded in a few milliseconds, and says that there are more', async () => {
    const { node, inspection } = await nodeInSlices()
    node.submit(open(7, 60_000))
    for (let name = 0; name < 30; name++)
      for (let k = 0; k < 100; k++) acquire(node, `crowded/${String(name).padStart(2, '0')}`)
    await node.clock.pass(100)
    const listed: string[] = []
    for (let more = true; more;) {
      const asked = inspection.listNames(
        { prefix: '', after: listed.at(-1) ?? '', pageSize: 1_000 },
        anonymousCaller(node.replica),
      )
      await node.clock.pass(10)
      const page = ListNamesResponse.decode(await asked)
      const claims = page.names.reduce((sum, { holders }) => sum + holders.length, 0)
      assert.ok(claims <= 400, `${claims} claims`)
      listed.push(...page.names.map(({ name }) => name))
      more = page.hasMore
    }
    assert.equal(listed.length, 30)
  })

  it('stays within its limit in bytes, whatever data the claims have', async () => {
    const { node, inspection } = await nodeInSlices()
    node.submit(open(7, 60_000))
    for (let k = 0; k < 100; k++) acquire(node, 'large', 'é'.repeat(LIMITS.dataBytesMax / 2))
    await node.clock.pass(100)
    const asked = inspection.listClaims(
      { name: 'large', role: ClaimRole.HOLDER, after: 0, pageSize: 1_000 },
      anonymousCaller(node.replica),
    )
    await node.clock.pass(10)
    const bytes = await asked
    const { claims, hasMore: more } = ListClaimsResponse.decode(bytes)
    assert.deepEqual(
      [bytes.length <= NODE_LIMITS.pageBytesMax, more],
      [true, true],
      `${bytes.length} bytes, ${claims.length} claims`,
    )
    assert.ok(claims.length >= NODE_LIMITS.pageBytesMax / LIMITS.dataBytesMax - 2)
  })
})
