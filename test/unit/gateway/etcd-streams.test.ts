import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { ClientConnection } from '../../../src/gateway/admission/client-connection.js'
import { CallRelay } from '../../../src/gateway/admission/relay.js'
import { admitStream } from '../../../src/gateway/etcd/stream-room.js'

it('idle streams of etcd leave the room for renewals, and make way for a stream that renews', () => {
  const relay = new CallRelay(undefined as never, undefined as never, { callsMax: 32 })
  const evicted: string[] = []
  const open = (name: string, isForRenewals: boolean) =>
    admitStream({ relay, callCount: 0 } as ClientConnection, isForRenewals, () => void evicted.push(name))
  const watching = Array.from({ length: 100 }, () => open('watching', false)).filter(Boolean)
  assert.equal(watching.length, 32)
  const renewing = open('renewing', true)!
  const idle = Array.from({ length: 100 }, () => {
    renewing.onRequest()
    return open('idle', true)
  })
  assert.deepEqual([relay.calls, evicted], [32, Array(97).fill('idle')])
  for (const stream of [...watching, renewing, ...idle]) stream!.leave()
  assert.equal(relay.calls, 0)
})
