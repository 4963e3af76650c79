import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { test } from 'node:test'
import { OneNode, until } from '../unit/service/one-node.js'
import { type Exchange, statementsOf } from './conversation.js'
import { lastRelease, readRecording } from './recordings.js'

const release = lastRelease()

test(`replies to the bytes of a native client of release ${release} as its node did`, async (t) => {
  const node = await OneNode.inline()
  const socket = connect(Number(node.address.split(':')[1]), '127.0.0.1').setEncoding('latin1')
  t.after(() => {
    socket.destroy()
    return node.stop()
  })
  const recorded = { sent: '', received: '' }
  let received = ''
  socket.on('data', (text) => {
    received += text
  })
  for (const exchange of readRecording<Exchange[]>(release, 'conversation')) {
    recorded.sent += exchange.sent
    recorded.received += exchange.received
    socket.write(exchange.sent, 'latin1')
    const expected = statementsOf(recorded)
    await until(() => statementsOf({ ...recorded, received }).length >= expected.length)
    assert.deepEqual(statementsOf({ ...recorded, received }), expected)
  }
  assert.match(statementsOf(recorded).join(), /"storedResult"/)
})
