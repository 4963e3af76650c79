import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ClientDriver, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, pathWithCommand, shell } from './tools.js'

const UNKNOWN = { kind: 'no result', outcome: 'unknown' }
const WORK = { fingerprint: 'order' }

describe('a key with an unknown outcome', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  const environment = () => ({ PATH: pathWithCommand(), LOCKKEEPER_ADDRESSES: node.address })

  async function settle(name: string, result?: string): Promise<void> {
    const verdict = result === undefined ? '--not-done' : '--done --result "$RESULT"'
    const script = `lockkeeper settle "$KEY" ${verdict} 2>&1 || echo failed`
    const output = await shell(script, { ...environment(), KEY: name, RESULT: result ?? '' })
    if (output.endsWith('failed\n')) throw new Error(output)
  }

  const fail = (name: string) =>
    assert.rejects(
      node.other.once(name, () => assert.fail('no reply'), { ...WORK, ttl: '1h' }),
      /no reply/,
    )

  scenario("after a failure has the operator's result", async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    await fail(name)
    await assert.rejects(client.call('once', { name, ...WORK }), UNKNOWN)
    await settle(name, '"r-17"')
    await assert.rejects(settle(name), /recorded as done/)
    assert.equal(await client.call('once', { name, ...WORK }), 'r-17')
    assert.deepEqual(client.events, [])
  })

  scenario('after a failure runs once more each time it is settled as not done', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    const call = (work = {}) => client.call('once', { name, ...WORK, ...work })
    await fail(name)
    for (const _ of [1, 2]) {
      await settle(name)
      await assert.rejects(call({ ends: 'not done' }), { outcome: 'not done' })
      await assert.rejects(call({ fails: true }), { kind: 'other' })
      await assert.rejects(call(), UNKNOWN)
    }
    await settle(name)
    const calls = [1, 2, 3].map((result) => call({ result, pauses: true }))
    await client.event(/working/, 5)
    await assert.rejects(settle(name), /may still be working/)
    await client.call('proceed', {})
    assert.equal(new Set(await Promise.all(calls)).size, 1)
    assert.equal(client.events.length, 5)
  })

  it('is settled by the command, which records the verdict as an intervention', async () => {
    const script = `run() { lockkeeper "$@" || echo $?; }
      run settle pay --done
      run once pay --strict -- false
      run settle pay
      run settle pay --done --result r-17
      run settle pay --done --note 'booked, anna'
      run once pay --strict -- false`
    const output = await shell(script, environment())
    assert.equal(output, '73\n1\n64\n64\nSettled "pay" as done.\n')
    const notes = (await node.other.get('pay')).interventions.map(({ note }) => note)
    assert.deepEqual(notes, ['settled as done: booked, anna'])
  })
})
