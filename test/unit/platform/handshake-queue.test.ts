import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { HandshakeQueue } from '../../../src/platform/net/handshake-queue.js'

it('begins one handshake in a turn, and spends none on a client that is silent or has left', async () => {
  const queue = new HandshakeQueue()
  const sockets = Array.from({ length: 6 }, () => new PassThrough())
  const begun = []
  for (const [k, socket] of sockets.entries()) queue.add(socket, () => begun.push(`${k} ${socket.read()}`))
  await nextTurn()
  sockets[1].end()
  for (const socket of sockets.slice(2)) socket.write('hello')
  await nextTurn()
  assert.deepEqual(begun, ['2 hello'])
  sockets[3].destroy()
  await nextTurn()
  assert.deepEqual(begun, ['2 hello', '4 hello'])
  await nextTurn()
  assert.deepEqual(begun, ['2 hello', '4 hello', '5 hello'])
  assert.deepEqual([sockets[0].destroyed, sockets[1].destroyed], [false, true])
})
