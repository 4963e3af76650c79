// runner: own-process

import assert from 'node:assert/strict'
import dns from 'node:dns/promises'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { describe, it } from 'node:test'
import { measureLead } from '../../../src/client/time/boot-time.js'
import { Lookup } from '../../../src/platform/dns/lookup.js'

describe('on macOS', () => {
  it('names are left to the resolver of the system', async (t) => {
    const { mock } = t.mock.method(dns, 'lookup')
    syncBuiltinESMExports()
    const found = await new Lookup('darwin').find('localhost:7101')
    assert.ok(found.some(({ host, port }) => host === '127.0.0.1' && port === 7101))
    assert.equal(mock.callCount(), 1)
  })

  it('a suspension is not added to the monotonic clock, which has counted it', (t) => {
    const afterSleep = process.hrtime()[0] + 3_600
    t.mock.method(os, 'uptime', () => afterSleep)
    syncBuiltinESMExports()
    assert.equal(measureLead('darwin'), 0n)
    assert.ok(measureLead('linux') > 3_000_000n)
  })
})
