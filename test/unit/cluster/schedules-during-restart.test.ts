import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connectWith } from '../../../src/client/index.js'
import { ClientHost } from '../../../src/testing/client-host.js'
import { addressOf } from '../../../src/testing/simulated/client-network.js'
import { Random } from '../../../src/testing/simulated/random.js'
import { TestNodes } from '../../../src/testing/test-nodes.js'
import { VirtualTime } from '../../../src/testing/virtual-time.js'

const FIRST_MS = Date.UTC(2030, 0, 1)
const LIMIT_MS = 60_000

for (const aheadMs of [10, 100, 400])
  test(`a run begins in time if the leader is stopped ${aheadMs} ms before it is due`, async () => {
    const time = new VirtualTime()
    const wallMs = (): number => Math.floor(FIRST_MS + time.world.nowMs)
    const nodes = new TestNodes(3, time, new Random(aheadMs), wallMs, false)
    await nodes.start()
    await time.until('a leader', LIMIT_MS, () => nodes.leader !== undefined)
    const leader = nodes.leader!
    const connecting = connectWith(new ClientHost('host', nodes).ports, nodes.ids.map(addressOf), {})
    const keeper = await time.untilSettled('a connection', LIMIT_MS, connecting)
    const delaysMs: number[] = []
    const errors: unknown[] = []
    keeper.schedule('job', { cron: '* * * * *', onError: (error) => errors.push(error) }, ({ due }) =>
      delaysMs.push(wallMs() - due!.getTime()),
    )
    await time.pass(60_000 - aheadMs - time.world.nowMs)
    await time.untilSettled('the stop', LIMIT_MS, nodes.stop(leader))
    await time.pass(5_000)
    await time.untilSettled('the close', LIMIT_MS, keeper.close())
    assert.deepEqual([delaysMs.length, errors], [1, []])
    assert.ok(delaysMs[0]! < 300, `it began after ${delaysMs[0]} ms`)
  })
