import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { whyText } from '../../../src/cli/printing/why.js'
import { connect, type Keeper, type NameInfo } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { failsAtItsSignal } from '../../support/harness/interrupted.js'
import { needs } from '../../support/needs.js'
import { ClientDriver, STEP_MS_MAX } from '../driver.js'
import { emptyFolder } from '../tools.js'
import { GAUGES, ROWS, type StuckGauge, TYPESCRIPT_ROWS } from './table.js'

const SILENT = { info() {}, warn() {} }

const OBSERVED = [
  ...ROWS,
  ...TYPESCRIPT_ROWS.filter(({ why }) => why !== undefined).map((row) => ({
    ...row,
    arrange: ({ name, keeper, other }) => row.arrange(name, keeper, other),
  })),
]

describe('an operator', () => {
  let cluster: LocalCluster
  let operator: Keeper
  let client: ClientDriver
  /** What was scraped in each row. */
  const scrapes = new Map<number, Map<string, number>>()
  const open = (label: string) =>
    connect(cluster.addresses, { label, ttlMs: 600_000, connectTimeoutMs: STEP_MS_MAX, logger: SILENT })
  const cli = (...args: string[]) => runCli(['--connect', cluster.addresses, ...args])

  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    operator = await open('operator')
    client = await ClientDriver.connect('TypeScript', cluster.addresses, { lazy: true })
  })
  after(async () => {
    await Promise.all([client?.[Symbol.asyncDispose](), operator?.close()])
    await cluster?.stop()
  })

  async function names(): Promise<NameInfo[]> {
    const all: NameInfo[] = []
    for await (const state of operator.list()) all.push(state)
    return all
  }

  async function scrape(): Promise<Map<string, number>> {
    const text = await (await fetch(`http://${cluster.adminAddresses[0]}/metrics`)).text()
    const lines = text.matchAll(/^lockkeeper_(longest_\w+|\w+_(?:names|keys|elections))\{.*\} (.*)$/gm)
    return new Map([...lines].map(([, name, value]) => [name!, Number(value)]))
  }

  /** Waits until exactly these gauges are above 0. */
  async function raised(expected: readonly StuckGauge[]): Promise<Map<string, number>> {
    let values = new Map<string, number>()
    const isSo = () =>
      Object.entries(GAUGES).every(
        ([gauge, name]) => values.get(name)! > 0 === expected.includes(gauge as StuckGauge),
      )
    await eventually(`only these are raised: ${expected}`, 20_000, async () => {
      values = await scrape()
      return isSo() || undefined
    }).catch((error) => assert.fail(`${error.message}; ${JSON.stringify([...values])}`))
    return values
  }

  /** Does what the manual says, after which no gauge is raised. */
  async function repair(): Promise<void> {
    // A close keeps the name of work that hangs.
    for (const { name, holders } of await names()) if (holders.length > 0) await operator.forceRelease(name)
    for (const { name, suspension, cooldownLeftMs, storedResult } of await names()) {
      if (suspension !== undefined) await operator.resume(name)
      if (storedResult?.data === '(unknown)') await cli('settle', name, '--not-done', '--note', 'a')
      else if (cooldownLeftMs > 0) await (await operator.lock(name, { steal: true })).release()
    }
    await raised([])
  }

  for (const [row, { title, arrange, why, gauges }] of OBSERVED.entries())
    it(`sees it in why and in the metrics if ${title}`, async (t) => {
      const [name, other, keeper] = [`row/${row}`, await open('other'), await open('program')]
      t.after(async () => {
        await Promise.all([other.close(), keeper.close(), client.call('close', {})])
        await repair()
      })
      client.events.length = 0
      await client.call('connect', {
        addresses: cluster.addresses,
        ttlMs: 600_000,
        connectTimeoutMs: STEP_MS_MAX,
        reports: true,
      })
      await arrange({ name, other, client, keeper })
      await eventually(
        `why says ${why}`,
        20_000,
        async () =>
          why.test(
            whyText(name, [
              ...(await names()),
              ...[await operator.get(name)].filter(({ interventions }) => interventions.length > 0),
            ]),
          ) || undefined,
      )
      scrapes.set(row, await raised(gauges))
    })

  it('gets the alerts of each row if it lasts for a month, and none in a healthy one', {
    skip: needs('promtool'),
  }, () => {
    const tests = OBSERVED.map(({ title, alerts }, row) => ({
      name: title,
      interval: '5m',
      input_series: [
        { series: 'up{job="lockkeeper"}', values: '1x24' },
        ...[...scrapes.get(row)!].map(([name, value]) => ({
          series: `lockkeeper_${name}{cluster="c"}`,
          values: `${name.endsWith('_seconds') && value > 0 ? 30 * 86_400 : value}x24`,
        })),
      ],
      promql_expr_test: [
        {
          expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
          eval_time: '2h',
          exp_samples: alerts.map((alert) => ({ labels: `{alertname="Lockkeeper${alert}"}`, value: 1 })),
        },
      ],
    }))
    const file = join(emptyFolder(), 'rules.yaml')
    writeFileSync(
      file,
      JSON.stringify({
        rule_files: ['alerts', 'optional-alerts'].map((name) =>
          resolve(`cluster-configs/monitoring/${name}.yaml`),
        ),
        tests,
      }),
    )
    const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' })
    assert.equal(status, 0, `${stdout}${stderr}`)
  })

  it('finds every key that needs settling, also after a restart', async () => {
    const options = { ttl: '1h', lockDelayMs: 0 } as const
    await operator.once('key/done', () => 1, options)
    await assert.rejects(operator.once('key/failed', () => assert.fail(), options))
    const closing = await open('closing')
    await new Promise((begun) => closing.once('key/lost', failsAtItsSignal(begun), options).catch(String))
    await closing.close()
    await cluster.node(1).stop()
    await cluster.node(1).start()
    assert.equal((await raised(['unknown'])).get(GAUGES.unknown), 2)
    const outputs = await Promise.all([
      cli('locks', '--unknown'),
      cli('locks', 'key/'),
      cli('top'),
      cli('why', 'key/lost'),
      cli('show', 'key/failed'),
      cli('show', 'key/lost'),
    ])
    const [unknown, locks, top, why, show, showLost] = outputs.map(({ stdout }) => stdout)
    assert.deepEqual(unknown!.match(/^(key|row)\S*/gm), ['key/failed', 'key/lost'])
    for (const table of [locks!, top!])
      assert.deepEqual(table.match(/^key\S*(?=.*unknown$)/gm), ['key/failed', 'key/lost'])
    for (const text of [why!, show!, showLost!]) assert.match(text, /The outcome of "key\/\w+" is unknown/)

    assert.match(showLost!, /lockkeeper settle 'key\/lost' --done/)
    await cli('settle', 'key/failed', '--done', '--note', 'a')
    await cli('settle', 'key/lost', '--not-done', '--note', 'a')
    await raised([])
    assert.match((await cli('locks', 'key/failed')).stdout, /^key\/failed .*result stored$/m)
  })
})
