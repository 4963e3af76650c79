// runner: full-only

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { NO_LOOPBACK_NETWORK, OperatorOfManual } from './operator.js'

test('the manual sets up a cluster, frees a lock, replaces all certificates and upgrades it', {
  skip: NO_LOOPBACK_NETWORK,
}, async () => {
  await using operator = await OperatorOfManual.start()
  await operator.setUp()

  {
    await using stuck = await operator.service.connect(
      join(operator.machines.workstation, 'certs/clients/admin'),
    )
    const lock = await stuck.lock('payout')
    const waiting = stuck.lock('payout')
    await operator.follow('A lock is stuck')
    await using _next = await waiting
    assert.equal(lock.state, 'lost')
  }
  await operator.follow('Collect a support bundle')

  await operator.follow('Replace certificates')
  await operator.follow('Replace the authorities')
  // Connections between nodes outlast their certificates, so only these restarts show that peers accept the new ones.
  await operator.follow('Upgrade the cluster')

  await operator.service.stop()
  operator.isIdle = true
  // The node is a follower by the second time, so no election writes an entry either.
  for (let k = 0; k < 2; k++) await operator.follow('Restart a node')
  operator.isIdle = false
  await operator.follow('Migrate from format 0')
  await operator.seesVoters('1', '2', '3')
})
