import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { parse } from 'yaml'
import { ask } from '../../unit/gateway/admin/operator.js'
import { OneNode } from '../../unit/service/one-node.js'
import { NO_PROMETHEUS } from './prometheus.js'

const ALERTS = readFileSync('cluster-configs/monitoring/alerts.yaml', 'utf8')
const OPTIONAL_ALERTS = readFileSync('cluster-configs/monitoring/optional-alerts.yaml', 'utf8')
const DASHBOARD = readFileSync('cluster-configs/monitoring/dashboard.json', 'utf8')
const METRICS = readFileSync('docs/operate/metrics.md', 'utf8')

/** The names of our metrics, without what Prometheus adds to those of a histogram. */
function namesIn(text: string): Set<string> {
  return new Set(
    [...text.matchAll(/\b(lockkeeper_[a-z_]+?)(_bucket|_sum|_count)?\b/g)].map(([, name]) => name!),
  )
}

describe('alerts, dashboard and docs', { timeout: 60_000 }, () => {
  let scraped: string
  let shown: Set<string>
  before(async () => {
    const node = await OneNode.start()
    const { body } = await ask(node.adminAddress, '/metrics')
    scraped = body
    shown = new Set([...body.matchAll(/^# TYPE (lockkeeper_\w+)/gm)].map(([, name]) => name!))
    await node.stop()
  })
  after(() => assert.ok(shown.size > 20))

  for (const [file, text] of Object.entries({ ALERTS, OPTIONAL_ALERTS, DASHBOARD, METRICS }))
    it(`only use metrics that a node has: ${file}`, () => {
      const unknown = [...namesIn(text)].filter((name) => !shown.has(name) && name !== 'lockkeeper_port_')
      assert.deepEqual(unknown, [])
    })

  it('explain every metric of a node', () => {
    const explained = namesIn(METRICS)
    const missing = [...shown].filter((name) => !explained.has(name) && !name.startsWith('lockkeeper_port_'))
    assert.deepEqual(missing, [])
  })

  it('have metrics that promtool accepts', { skip: NO_PROMETHEUS }, () => {
    const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: scraped })
    assert.equal(status, 0, `${stdout}${stderr}`)
  })

  it('say in the runbook what to do about each alert', () => {
    const groups = [ALERTS, OPTIONAL_ALERTS].flatMap((text) => parse(text).groups)
    const headings = readFileSync('docs/operate/troubleshooting.md', 'utf8').match(/^### Lockkeeper.*$/gm)!
    const rules = groups.flatMap((group) => group.rules)
    assert.deepEqual(
      rules.map(({ alert }) => `### ${alert}`),
      headings,
    )
    for (const { alert, annotations } of rules)
      assert.equal(annotations.runbook, `docs/operate/troubleshooting.md#${alert.toLowerCase()}`)
  })

  it('fire each alert when it should, and none in a healthy cluster', { skip: NO_PROMETHEUS }, () => {
    const { status, stdout, stderr } = spawnSync(
      'promtool',
      ['test', 'rules', 'test/packaging/monitoring/alerts.promtool.yaml'],
      { encoding: 'utf8' },
    )
    assert.equal(status, 0, `${stdout}${stderr}`)
  })
})
