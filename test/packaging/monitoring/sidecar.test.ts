import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { it } from 'node:test'
import { parse } from 'yaml'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ask, SidecarProcess, SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'
import { blocksOf } from '../../support/pages.js'

/** Resolves with /metrics as soon as it has these values for the leadership, the check and the failed demotion. */
function scrape({ address }: SidecarProcess, values: string): Promise<string> {
  return eventually(`the metrics are ${values}`, SOON_MS, async () => {
    const body = (await ask(`http://${address}/metrics`))?.body
    return body?.match(/(?<=\} )\d$/gm)?.join(' ') === values ? body : undefined
  })
}

/** The scrapes stay the same for `minutes`, and the alerts are evaluated `at` that time. */
function ruleTest(scrapes: readonly string[], alerts: readonly string[], minutes = 20, at = '20m'): object {
  return {
    interval: '1m',
    input_series: scrapes.flatMap((body, host) =>
      [...body.matchAll(/^(\w.*)\} (\d)$/gm)].map(([, series, value]) => ({
        series: `${series},instance="${host}"}`,
        values: `${value}x${minutes}`,
      })),
    ),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: at,
        exp_samples: alerts.map((alert) => ({ labels: `{alertname="LockkeeperSidecar${alert}"}`, value: 1 })),
      },
    ],
  }
}

it('the alerts for sidecars fire if nobody leads, and if a demotion has failed', {
  skip: needs('promtool'),
}, async (t) => {
  const cluster = await LocalCluster.start({ nodes: 1 })
  t.after(() => cluster.stop())
  const sickFile = (host: string): string => join(cluster.directory, `${host}-is-sick`)
  const start = (host: string, onLost: string) =>
    SidecarProcess.start([
      ...['the "db"', host, '--forever', '--connect', cluster.addresses, '--on-lost', onLost],
      ...['--check', `test ! -e ${sickFile(host)}`, '--check-interval', '100ms'],
    ])
  await using a = await start('a', 'false')
  const leader = await scrape(a, '1 1 0')
  await using b = await start('b', 'true')
  const standby = await scrape(b, '0 1 0')
  writeFileSync(sickFile('a'), '')
  const [failed, successor] = [await scrape(a, '0 0 1'), await scrape(b, '1 1 0')]
  writeFileSync(sickFile('b'), '')
  const tests = [
    ruleTest([leader, standby], []),
    ruleTest([leader, standby], ['Absent', 'NoLeader'], 5),
    ruleTest([leader, standby], ['Absent'], 5, '90m'),
    ruleTest([failed, successor], ['DemotionFailed']),
    ruleTest([failed, await scrape(b, '0 0 0')], ['DemotionFailed', 'NoLeader']),
  ]
  const file = join(cluster.directory, 'rules.yaml')
  const [{ code }] = blocksOf('docs/use/sidecar.md', { heading: 'Metrics and alerts' })
  const ofPage = join(cluster.directory, 'absent.yaml')
  const rules = parse(code.replace('db/primary', 'the \\"db\\"'))
  writeFileSync(ofPage, JSON.stringify({ groups: [{ name: 'page', rules }] }))
  const ruleFiles = [resolve('cluster-configs/sidecar/alerts.yaml'), ofPage]
  writeFileSync(file, JSON.stringify({ rule_files: ruleFiles, tests }))
  for (const { status, stdout, stderr } of [
    spawnSync('promtool', ['test', 'rules', file]),
    spawnSync('promtool', ['check', 'metrics'], { input: leader }),
  ])
    assert.equal(status, 0, `${stdout}${stderr}`)
})
