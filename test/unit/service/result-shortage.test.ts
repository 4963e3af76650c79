import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Command, CommandReply } from '../../../src/machine/commands/command.js'
import {
  heapForResults,
  largeSessionThreshold,
  resultThreshold,
  roomForSchedules,
} from '../../../src/protocol/heap-stages.js'
import { submit } from '../../../src/service/admission/submit.js'
import { acquire, options, release } from '../machine/commands.js'
import { advance, offer } from '../machine/schedule-commands.js'
import { type HandDrivenNode, open, RESERVE_BYTES } from '../replica/hand-driven.js'
import { HandDrivenCluster } from '../replica/hand-driven-cluster.js'

const NOTICED_MS = 1_500
const HOUR_MS = 3_600_000
const RESULT = 'x'.repeat(16_000)
/** These take a little more than a sixteenth of the heap. */
const MANY_RESULTS = 2_100
const FREE_BYTES = {
  results: resultThreshold(RESERVE_BYTES) - 1,
  largeSessions: largeSessionThreshold(RESERVE_BYTES) - 1,
  reserve: RESERVE_BYTES - 1,
  critical: 0,
}

/** A cluster with two sessions, and the requests that a client of the first would make. */
async function withResults(count: number, nodes = 1) {
  const cluster = await HandDrivenCluster.start(nodes)
  const node = await cluster.leader()
  let slot = 0
  const claim = (name: string, fields: Partial<Acquire> = {}): Command =>
    acquire(1, { key: 1, slot: slot++ % 500, seq: slot, names: [name], ...fields })
  const key = (
    name: string,
    more: Partial<Acquire['options']> = {},
    fields: Partial<Acquire> = {},
  ): Command =>
    claim(name, {
      options: options({ fingerprint: '', ...more }),
      work: { run: 7, ttlMs: HOUR_MS, description: '', repeatable: false },
      ...fields,
    })
  const numbers = () => ({ session: 1, key: 1, slot: slot++ % 500, seq: slot })
  const end = (name: string, fields: object = {}): Command =>
    release(1, node.machine.claims.queues.get(name)!.granted.first!.claim.token!, { ...numbers(), ...fields })
  const store = (name: string): Command => ({
    op: 'finish',
    ...numbers(),
    name,
    run: 7,
    result: RESULT,
    notDone: false,
    ttlMs: 0,
    afterSession: 0,
    repeatable: false,
    fingerprint: '',
    failed: false,
    exitCode: undefined,
    dropsResult: false,
  })
  const perform = async (...commands: Command[]): Promise<void> => {
    node.submit(...commands)
    await cluster.clock.pass(20)
  }
  const leave = async (freeBytes: number, low: readonly HandDrivenNode[] = cluster.nodes): Promise<void> => {
    for (const each of low) each.freeHeapBytes = freeBytes
    await cluster.clock.pass(NOTICED_MS)
  }
  await leave(1.9 * RESERVE_BYTES)
  await perform(open(1, HOUR_MS), open(2, HOUR_MS))
  for (let done = 0; done < count; done += 50) {
    const names = Array.from({ length: 50 }, (_, k) => `stored/${done + k}`)
    await perform(...names.map((name) => key(name)))
    await perform(...names.map(store))
  }
  const refusalOf = (command: Command, at = node): string | undefined =>
    submit(at.servedClients.context, command, { isGone: false, onReply: () => undefined })?.message
  return { cluster, node, claim, key, end, store, perform, leave, refusalOf }
}

describe('when stored results fill the heap', () => {
  it('only new keys are refused, and a large session still grows', async () => {
    const { node, claim, key, end, perform, leave, refusalOf } = await withResults(MANY_RESULTS)
    const begun = key('begun')
    await perform(begun, key('lost'), ...Array.from({ length: 100 }, (_, k) => claim(`held/${k}`)))
    await perform(end('lost'))
    await leave(FREE_BYTES.results + 1)
    assert.equal(refusalOf(key('early')), undefined)
    await leave(FREE_BYTES.results)
    for (const refused of [key('new'), key('new', {}, { waitMs: 0 }), key('new', {}, { work: undefined })])
      assert.match(refusalOf(refused)!, /not started because of low memory for stored results on node 1/)
    const passing = {
      'a lock': claim('plain'),
      'a session': open(3),
      'a repeated request': begun,
      'a key with a holder': key('begun'),
      'a key with a result': key('stored/7'),
      'a key with an unknown outcome': key('lost'),
      'an operator': { ...open(4), op: 'openOperator' },
    }
    for (const [what, command] of Object.entries(passing)) assert.equal(refusalOf(command), undefined, what)
    assert.match(await node.metrics(), /^lockkeeper_refuses_new_results\S* 1$/m)
    await leave(FREE_BYTES.results + 1)
    assert.equal(refusalOf(key('new')), undefined)
  })

  it('work that has begun is recorded without its result, and a copy of its request gets the same reply', async () => {
    const { cluster, node, key, end, store, perform, leave } = await withResults(MANY_RESULTS)
    const send = async (command: Command): Promise<CommandReply | undefined> => {
      let reply: CommandReply | undefined
      submit(node.servedClients.context, command, { isGone: false, onReply: (each) => (reply = each) })
      await cluster.clock.pass(20)
      return reply
    }
    const names = ['before', 'finished', 'released', 'short', 'after']
    await perform(...names.map((name) => key(name)))
    const [before, finished] = [store('before'), store('finished')]
    const recorded = { kind: 'done', count: 1 }
    await send(before)
    await leave(FREE_BYTES.results)
    assert.deepEqual([await send(before), await send(finished)], [recorded, recorded])
    await send(end('released', { result: { result: RESULT, resultTtlMs: HOUR_MS } }))
    await send({ ...store('short'), result: '17' } as Command)
    await leave(FREE_BYTES.results + 1)
    assert.deepEqual(await send(finished), recorded)
    await send(store('after'))
    assert.deepEqual(
      names.map((name) => node.machine.claims.queues.get(name)!.storedResult!.data),
      [RESULT, '(done)', '(done)', '17', RESULT],
    )
  })

  it('the majority decides, on every node', async () => {
    const { cluster, node, key, leave, refusalOf } = await withResults(MANY_RESULTS, 3)
    const followers = cluster.nodes.filter((each) => each !== node)
    const refusing = () =>
      cluster.nodes.map((each) => refusalOf(key(`new/${cluster.clock.nowMs()}`), each) !== undefined)
    await leave(FREE_BYTES.results, followers.slice(0, 1))
    assert.deepEqual(refusing(), [false, false, false])
    await leave(FREE_BYTES.results, followers)
    assert.deepEqual(refusing(), [true, true, true])
    assert.equal(node.reserves.nearShortage, undefined)
  })

  it('status estimates their memory as the node counts it', async () => {
    const { count, usedBytes, heldBytes } = (await withResults(50)).node.machine.resultQuota
    assert.ok(Math.abs(heapForResults(count, usedBytes) - heldBytes) < 100 * count)
  })
})

describe('when locks fill the heap', () => {
  it('new keys are refused only at the reserve', async () => {
    const { key, leave, refusalOf } = await withResults(MANY_RESULTS - 200)
    await leave(FREE_BYTES.reserve + 1)
    assert.equal(refusalOf(key('new')), undefined)
    await leave(FREE_BYTES.reserve)
    assert.match(refusalOf(key('other'))!, /nothing new is accepted/)
  })

  for (const stage of ['largeSessions', 'reserve', 'critical'] as const)
    it(`work that has begun ${stage === 'critical' ? 'is refused' : 'is recorded'} at the stage ${stage}`, async () => {
      const { claim, key, end, store, perform, leave, refusalOf } = await withResults(0)
      await perform(key('a'), key('b'), key('lost'), key('of 0.9.0', {}, { work: undefined }))
      await perform(end('lost'))
      await perform(...Array.from({ length: 100 }, (_, k) => claim(`held/${k}`)))
      await leave(FREE_BYTES[stage])
      const released = end('of 0.9.0', { result: { result: RESULT, resultTtlMs: HOUR_MS } })
      const steps = [store('a'), key('b'), store('lost'), released]
      assert.deepEqual(
        steps.map((step) => refusalOf(step) !== undefined),
        steps.map(() => stage === 'critical'),
      )
      const others = [
        key('unheld'),
        key('b', {}, { work: undefined }),
        claim('plain', { options: options({ priority: 255 }) }),
      ]
      for (const other of others) assert.notEqual(refusalOf(other), undefined)
    })
})

describe('when schedules fill the room that results leave', () => {
  for (const results of [0, MANY_RESULTS])
    it(`only new schedules are refused, with ${results} results`, async (t) => {
      const { node, claim, key, perform, refusalOf } = await withResults(results)
      const host = (slot: number) => ({ session: 2, key: 2, slot, seq: 1 })
      node.proposals.proposeAsLeader(advance(1, []), { isGone: false, onReply: () => undefined })
      await perform()
      await perform(offer(host(1), 'known'))
      const { schedules, resultQuota } = node.machine
      assert.equal(schedules.size, 1)
      const room = roomForSchedules(RESERVE_BYTES, resultQuota.heldBytes)
      assert.equal(room < roomForSchedules(RESERVE_BYTES, 0), results > 0)
      let count = room - 1
      t.mock.getter(schedules, 'size', () => count)
      assert.equal(refusalOf(offer(host(2), 'last')), undefined)
      count++
      for (const chosen of [{}, { cron: '', timeZone: '', atLeastMs: 1_000 }])
        assert.match(refusalOf(offer(host(3), 'new', chosen))!, /low memory for schedules.*schedules forget/)
      for (const passing of [offer(host(4), 'known'), claim('plain'), key('new'), open(3)])
        assert.equal(refusalOf(passing), undefined)
    })

  it('a thousand still have room, however much results take', () => {
    assert.equal(roomForSchedules(RESERVE_BYTES, RESERVE_BYTES), 1_000)
  })
})
