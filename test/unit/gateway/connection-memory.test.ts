import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { describe, it } from 'node:test'
import { ConnectionMemory } from '../../../src/gateway/admission/connection-memory.js'
import type { AcceptedConnection } from '../../../src/platform/net/accepted-connection.js'
import { CEILING_BYTES, CONNECTION_MEMORY } from '../../../src/protocol/node-limits.js'

function smallGateway() {
  const state = { residentBytes: CEILING_BYTES.min, cut: 0 }
  const memory = new ConnectionMemory(CEILING_BYTES.min, () => state.residentBytes)
  const connect = (address: string) =>
    ({
      address,
      isEncrypted: true,
      socket: new EventEmitter(),
      cut: () => state.cut++,
      refuse: () => undefined,
    }) as unknown as AcceptedConnection
  /** Returns the connections that were accepted before the first refusal. */
  const fill = (address: string, countMax = 2_000): AcceptedConnection[] => {
    const accepted: AcceptedConnection[] = []
    for (
      let next = connect(address);
      accepted.length < countMax && memory.admits(next, 'grpc');
      next = connect(address)
    )
      accepted.push(next)
    return accepted
  }
  return { state, memory, connect, fill }
}

describe('a gateway that connections have filled', () => {
  it('closes nothing for a handshake, and keeps handshakes for other addresses than the greedy one', () => {
    const { state, memory, connect, fill } = smallGateway()
    fill('greedy')
    // The room that is left fits two handshakes.
    for (let k = 0; k < 2; k++) memory.admitsHandshake(connect('greedy'))
    const handshakes = (address: string) =>
      Array.from({ length: 40 }, () => memory.admitsHandshake(connect(address))).filter(Boolean).length
    const { spareHandshakes } = CONNECTION_MEMORY
    assert.deepEqual(
      [handshakes('greedy'), handshakes('other'), state.cut],
      [spareHandshakes, spareHandshakes, 0],
    )
  })

  it('completes only a few handshakes for a client that keeps trying', () => {
    const { memory, connect, fill } = smallGateway()
    fill('fleet')
    let handshakes = 0
    while (handshakes < 100) {
      const again = connect('fleet')
      if (!memory.admitsHandshake(again)) break
      handshakes++
      if (handshakes > 2) again.socket.emit('close')
    }
    assert.equal(handshakes, 2 + CONNECTION_MEMORY.spareHandshakes)
  })

  it('frees a spare handshake when it accepts that connection', () => {
    const { memory, connect, fill } = smallGateway()
    fill('greedy')
    for (let k = 0; k < 3 * CONNECTION_MEMORY.spareHandshakes; k++) {
      const other = connect('other')
      assert(memory.admitsHandshake(other) && memory.admits(other, 'grpc'))
    }
  })

  it('closes only the weight of a newcomer, and nothing for a few of them or for repeated probes', () => {
    const { state, fill } = smallGateway()
    state.residentBytes = 0
    fill('fleet', 1_200)
    state.residentBytes = CEILING_BYTES.min
    const probeOften = () => {
      for (let k = 0; k < 100; k++) fill('balancer', 1)[0]!.socket.emit('close')
    }
    probeOften()
    assert.deepEqual([fill('other', 8).length, fill('fleet').length, state.cut], [8, 0, 0])
    assert.deepEqual([fill('other', 5).length, state.cut], [5, 5])
    probeOften()
    assert.equal(state.cut, 6)
  })

  it('closes connections without a session first', () => {
    const { fill } = smallGateway()
    const closed: number[] = []
    const fleet = fill('fleet')
    for (const [k, each] of fleet.entries())
      Object.assign(each, { hasUsedSession: k !== 3, cut: () => closed.push(k) })
    fill('other', 10)
    assert.deepEqual(closed, [3, fleet.length - 1])
  })

  it('does not take a fleet of light connections for proof that heavy ones fit', () => {
    const { state, fill } = smallGateway()
    state.residentBytes = 0
    for (const { socket } of fill('light')) socket.emit('close')
    state.residentBytes = CEILING_BYTES.min
    const { length } = fill('heavy')
    assert(length > 750 && length < 900, `${length} were accepted`)
  })
})
