import assert from 'node:assert/strict'
import { it } from 'node:test'
import { KEY_CALLS } from '../../../src/protocol/key-calls.js'

it('the gateway and the core read each other’s messages, whatever they have sent and received before', async () => {
  const specifier = '../../../src/protocol/key-calls.js?of=another-process'
  const ends = [KEY_CALLS.swap, (await import(specifier)).KEY_CALLS.swap]
  assert.notEqual(ends[0], ends[1])
  const write = {
    kind: 'put',
    value: Buffer.from('v'),
    lifetime: { kind: 'ttl', ttlMs: 9 },
    isNewHolder: false,
  }
  const known = { keys: [{ name: 'a', key: '', seen: 2 ** 40, write }], label: 'é' }
  for (let k = 0; k < 500; k++) {
    const [from, to] = k % 3 === 0 ? ends : ends.toReversed()
    // More shapes than msgpackr keeps.
    const other = { [`field${(k * 7) % 100}`]: { revision: k, [`inner${k % 11}`]: undefined }, ...known }
    for (const message of [other, known])
      assert.deepEqual(to.requestDeserialize(Buffer.from(from.requestSerialize(message))), message)
  }
})
