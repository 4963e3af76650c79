import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { KeySettlement } from '../../src/cli/settlement.js'
import { eventually } from '../support/harness/eventually.js'
import { ClientDriver, fullScenario, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, pathWithCommand, shell } from './tools.js'

const UNKNOWN = { kind: 'no result', outcome: 'unknown' }
const WORK = { strict: true, fingerprint: 'order' }

describe('a key with an unknown outcome', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  async function settle(name: string, result?: string): Promise<void> {
    await node.has(name, 0, 0)
    await using settlement = new KeySettlement([node.address], name)
    await settlement.settle(result, 'checked')
  }

  const fail = (name: string, ttl = 3_600_000) =>
    assert.rejects(
      node.other.once(name, () => assert.fail('no reply'), { ...WORK, ttl }),
      /no reply/,
    )
  const CAUSES = {
    'a failure': fail,
    async 'a lost caller'(name: string) {
      await node.other.lock(`${name}#running`, { lockDelayMs: 3_600_000 })
      await node.other.forceRelease(`${name}#running`)
    },
  }

  for (const [cause, leaveUnknown] of Object.entries(CAUSES)) {
    scenario(`after ${cause} has the operator's result`, async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      await leaveUnknown(name)
      await assert.rejects(client.call('once', { name, ...WORK }), UNKNOWN)
      await settle(name, '"r-17"')
      await assert.rejects(settle(name), /recorded as done/)
      assert.equal(await client.call('once', { name, ...WORK }), 'r-17')
      assert.deepEqual(client.events, [])
    })

    scenario(`after ${cause} runs once more each time it is settled as not done`, async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      const call = (work = {}) => client.call('once', { name, ...WORK, ...work })
      await leaveUnknown(name)
      for (const _ of [1, 2]) {
        await settle(name)
        await assert.rejects(call({ ends: 'not done' }), { outcome: 'not done' })
        await assert.rejects(call({ fails: true }), { kind: 'other' })
        await assert.rejects(call(), UNKNOWN)
      }
      await settle(name)
      await assert.rejects(call({ fingerprint: 'other' }), { kind: 'CONFLICT' })
      const calls = [1, 2, 3].map((result) => call({ result, pauses: true }))
      await client.event(/working/, 5)
      await assert.rejects(settle(name), /may still be working/)
      await client.call('proceed', {})
      assert.equal(new Set(await Promise.all(calls)).size, 1)
      assert.equal(client.events.length, 5)
    })
  }

  fullScenario(
    'keeps the result of the second run after the marker of the first has expired',
    async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      await fail(name, 6_000)
      await settle(name)
      assert.equal(await client.call('once', { name, ...WORK, result: 2 }), 2)
      await eventually(
        'the marker expires',
        STEP_MS_MAX,
        async () => !(await node.other.get(name)).storedResult || undefined,
      )
      assert.equal(await client.call('once', { name, ...WORK, result: 3 }), 2)
    },
  )

  it('is settled by the command, which records the verdict as an intervention', async () => {
    const script = `run() { lockkeeper "$@" || echo $?; }
      run settle pay --done
      run once pay --strict -- false
      run settle pay
      run settle pay --done --result r-17
      run settle pay --done --note 'booked, anna'
      run once pay --strict -- false`
    const output = await shell(script, { PATH: pathWithCommand(), LOCKKEEPER_ADDRESSES: node.address })
    assert.equal(output, '73\n1\n64\n64\nSettled "pay" as done.\n')
    const notes = (await node.other.get('pay')).interventions.map(({ note }) => note)
    assert.deepEqual(notes, ['settling as done: booked, anna', 'settled as done: booked, anna'])
  })
})
