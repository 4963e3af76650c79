import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { ask } from '../gateway/admin/operator.js'
import { OneNode } from '../service/one-node.js'

test('each failure moves a metric, which names only a listed schedule', { timeout: 60_000 }, async (t) => {
  const node = await OneNode.start()
  t.after(() => node.stop())
  await using keeper = await connect(node.address)
  const metricsAfterFailureOf = (name: string, count: number): Promise<string> => {
    keeper.schedule(name, { every: '1h', onError: () => undefined }, () => Promise.reject(new Error('down')))
    return eventually(`${name} has failed`, 20_000, async () => {
      const { body } = await ask(node.adminAddress, '/metrics')
      return new RegExp(`^lockkeeper_failed_schedules.* ${count}$`, 'm').test(body) ? body : undefined
    })
  }
  const timeOf = (metrics: string, name: string): number =>
    Number(new RegExp(`_new_failure_timestamp_seconds\\{.*name="${name}".* (.+)`).exec(metrics)![1])

  const first = await metricsAfterFailureOf('secret/a', 1)
  const second = await metricsAfterFailureOf('secret/b', 2)
  const listed = await metricsAfterFailureOf('orders/payout', 3)
  assert.ok(timeOf(first, '') > 0 && timeOf(second, '') > timeOf(first, ''))
  assert.ok(timeOf(listed, 'orders/payout') > 0)
  assert.equal(timeOf(listed, ''), timeOf(second, ''))
  assert.doesNotMatch(listed, /secret/)
})
