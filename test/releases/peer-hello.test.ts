import assert from 'node:assert/strict'
import { it } from 'node:test'
import { readHello, writeHello } from '../../src/cluster/transport/generated.js'

const SHORT = [1, 'prod', 2, 1, '10.0.0.2:7201', 0, 5, 77, 9, 123, 'replication']

it('reads and writes the hellos of 0.4.0, with and without their rare fields', () => {
  for (const tuple of [SHORT, [...SHORT, '10.0.0.2:7101', 66, 2]])
    assert.deepEqual(writeHello(readHello(tuple)), tuple)
})
