// runner: full-only

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measureLanguages } from '../../../scripts/measure/bench/languages.js'
import { PERFORMANCE_PAGE } from '../../../scripts/measure/bench/pages/marks.js'
import { LANGUAGE_TABLES, RATIO_TABLES } from '../../../scripts/measure/bench/pages/ratio-tables.js'
import { changedPages } from '../../../scripts/measure/bench/pages/write.js'
import { alternate, ratioText } from '../../../scripts/measure/bench/peers/alternation.js'
import type { ComparisonRow } from '../../../scripts/measure/bench/peers/compare.js'
import type { Entrant } from '../../../scripts/measure/bench/peers/turns.js'
import { WORKLOADS } from '../../../scripts/measure/bench/peers/workloads.js'
import { measureRatios } from '../../../scripts/measure/bench/ratios.js'
import { NO_PEERS } from './peers.js'

/** On a busy machine, a cold JVM may finish no cycle in a shorter round. */
const BRIEFLY = { firstWarmUpMs: 100, warmUpMs: 0, measuredMs: 2_000, roundsMin: 1, durationMsMin: 0 }
const THREE_RATIOS = String.raw`( +\| \d+\.\d\d \(\d+\.\d\d to \d+\.\d\d\)){3}`
const quietly = () => undefined

/** Its driver reports one cycle in each round, which has failed if `grantedMs` is NaN. */
function scripted(name: string, grantedMs = 2): Entrant {
  const script = `while read l; do echo begin; echo end 0; read l; echo 0 ${grantedMs} 0.5; echo done; done`
  const servers = async () => [{ address: '', pid: process.pid }]
  return {
    name,
    deployment: { driver: ['sh', '-c', script], servers, [Symbol.asyncDispose]: async () => undefined },
  }
}

test('a ratio is the median of the ratios of each round, with their quartiles', () => {
  const rowOf = (...rates: number[]) =>
    ({ rounds: rates.map((cyclesPerSecond) => ({ cyclesPerSecond })) }) as ComparisonRow
  assert.equal(ratioText(rowOf(1_000, 20, 9, 400, 5, 0), rowOf(100, 10, 3, 100, 5, 0)), '3.00 (2.00 to 4.00)')
  assert.throws(() => ratioText(rowOf(1, 1), rowOf(1, 0)), /no cycle in too many rounds/)
})

test('rounds go on until their number and their time are both reached', async () => {
  const [entrants, workloads] = [
    [scripted('a'), scripted('b')],
    [WORKLOADS['1']!, WORKLOADS['16']!],
  ]
  const rows = await alternate(entrants, workloads, { ...BRIEFLY, roundsMin: 3 }, quietly)
  assert.deepEqual(
    rows.map(({ workload, service, rounds }) => `${workload.workers} ${service} ${rounds.length}`),
    ['1 a 3', '1 b 3', '16 a 3', '16 b 3'],
  )
  const beganMs = performance.now()
  const timed = await alternate(entrants, workloads, { ...BRIEFLY, durationMsMin: 1_000 }, quietly)
  assert.ok(performance.now() - beganMs >= 1_000)
  assert.equal(new Set(timed.map(({ rounds }) => rounds.length)).size, 1)
})

test('a failed cycle ends the rounds', async () => {
  const rounds = alternate([scripted('a'), scripted('b', Number.NaN)], [WORKLOADS['1']!], BRIEFLY, quietly)
  await assert.rejects(rounds, /no page was changed: b \(1 worker\) has failed/)
})

test('each language has three ratios to each of its peers', { skip: NO_PEERS }, async () => {
  const languages = await measureLanguages(BRIEFLY, quietly)
  const pages = changedPages(LANGUAGE_TABLES, { languages })
  assert.deepEqual([...pages.keys()], [PERFORMANCE_PAGE])
  const pairs = [
    ['Python, threads', 'kazoo'],
    ['Python, threads', 'aetcd'],
    ['Python, asyncio', 'kazoo'],
    ['Python, asyncio', 'aetcd'],
    ['Go', "etcd's client"],
    ['Java', 'Curator'],
  ]
  for (const [ours, theirs] of pairs)
    assert.match(
      pages.get(PERFORMANCE_PAGE)!,
      new RegExp(String.raw`^\| ${ours} +\| ${theirs} \d+\.\d+\.\d+${THREE_RATIOS}`, 'm'),
    )
})

test('the README gets three ratios to etcd', { skip: NO_PEERS }, async () => {
  const pages = changedPages(RATIO_TABLES, { ratios: await measureRatios(BRIEFLY, quietly) })
  assert.deepEqual([...pages.keys()], ['README.md'])
  assert.equal(pages.get('README.md')!.match(/\| \d+\.\d\d \(\d+\.\d\d to \d+\.\d\d\) +\|$/gm)?.length, 3)
})
