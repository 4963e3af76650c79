import assert from 'node:assert/strict'
import { afterEach, it } from 'node:test'
import { PING_MS } from '../../../../src/cluster/transport/limits.js'
import { SLOW_IN_A_ROW } from '../../../../src/cluster/transport/round-trips.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { addressesFor, Station, stopStations } from './station.js'

afterEach(stopStations)

it('measures how long a message takes to a peer and back, and warns if that is always too long', {
  timeout: 20_000,
}, async () => {
  const addresses = await addressesFor(2)
  const clock = new FakeClock()
  const one = new Station(1, addresses, 'blue', clock)
  const two = new Station(2, addresses)
  await Promise.all([one.start(), two.start()])
  await one.until(() => one.transport.levels().has(2))

  for (const tookMs of [5, ...Array.from({ length: SLOW_IN_A_ROW }, (_, k) => 40 + k)]) {
    assert.doesNotMatch(one.logged.join(), /raise timing\.tickMs/)
    clock.stall(PING_MS)
    // The ping is sent at once, and the time passes before any socket is read.
    void clock.nextTurn()
    clock.stall(tookMs)
    while (one.transport.roundTripsMs().get(2) !== tookMs) await new Promise(setImmediate)
  }
  assert.match(one.logged.join(), /"peer":"2","roundTripMs":\d+,"maxMs":20,.*raise timing\.tickMs/)
})
