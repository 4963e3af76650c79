// runner: full-only
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { growthPercentOf } from '../../../src/server/process/heap-growth.js'
import { MAIN } from '../../support/harness/cli.js'
import type { GarbageReport } from './garbage-probe.js'

const MIB = 1024 * 1024
const PROBE = new URL('./garbage-probe.js', import.meta.url).href
const TAKERS = 64
const DATA = 'x'.repeat(8_000)
const TIMEOUT = { timeout: 240_000 }

async function takeLocks(keeper: Keeper, count: number): Promise<void> {
  const take = async (taker: number): Promise<void> => {
    for (let k = taker; k < count; k += TAKERS) await keeper.lock(`held/${k}`, { data: DATA })
  }
  await Promise.all(Array.from({ length: TAKERS }, (_, taker) => take(taker)))
}

/** With this limit, V8 by itself lets the heap grow by less than half, however fast the machine is. */
async function makeGarbage(locks: number, ...flags: string[]): Promise<GarbageReport> {
  await using cluster = await LocalCluster.create({ nodes: 1 })
  const options = ['--max-old-space-size=512', '--max-semi-space-size=1', `--import=${PROBE}`, ...flags]
  const args = [...options, MAIN, 'serve', '--config', join(cluster.directory, 'node-1.yaml'), '--node', '1']
  const core = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'], ...TIMEOUT })
  const closed = once(core, 'close')
  let keeper: Keeper | undefined
  try {
    for await (const line of createInterface(core.stdout)) {
      if (!line.includes('ready')) return JSON.parse(line)
      keeper = await connect(cluster.addresses, { ttlMs: TIMEOUT.timeout })
      await takeLocks(keeper, locks)
      core.kill('SIGUSR2')
    }
    throw new Error('the node has ended without a report')
  } finally {
    await keeper?.close({ waitFor: 'work' })
    core.stdout.resume()
    core.kill()
    await closed
  }
}

it(
  'collects a small heap about half as often as V8 would, unless the operator sets the flag',
  TIMEOUT,
  async (t) => {
    const [ours, operators] = await Promise.all([makeGarbage(0), makeGarbage(0, '--heap-growing-percent=0')])
    t.diagnostic(
      `${ours.collections} full collections instead of ${operators.collections}; growth ${ours.growth.toFixed(2)}`,
    )
    assert.ok(ours.collections > 0)
    assert.ok(ours.collections <= (operators.collections * 2) / 3)
  },
)

it('does not let a large heap triple', TIMEOUT, async (t) => {
  const { growth } = await makeGarbage(3_000)
  t.diagnostic(`the heap grows by a factor of ${growth.toFixed(2)}`)
  assert.ok(growth < 2.2)
})

it('leaves the growth to V8 if the garbage would reach the memory reserve', () => {
  const percentWith = (liveMib: number, limitMib: number): number =>
    growthPercentOf({ limitBytes: limitMib * MIB, freeBytes: (limitMib - liveMib) * MIB })
  assert.equal(percentWith(32, 160), 0)
  assert.equal(percentWith(40, 256), 120)
  assert.equal(percentWith(45, 256), 0)
})

it('lets a busy heap grow further, if that garbage fits below the memory reserve too', () => {
  const busyPercentWith = (liveMib: number, limitMib: number): number =>
    growthPercentOf({ limitBytes: limitMib * MIB, freeBytes: (limitMib - liveMib) * MIB }, true)
  assert.deepEqual(
    [busyPercentWith(40, 512), busyPercentWith(40, 256), busyPercentWith(70, 4_096)],
    [300, 120, 0],
  )
})

it(
  'loads no certificate library, no other command, and only the connections of the client',
  TIMEOUT,
  async () => {
    await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
    const directory = join(cluster.directory, 'coverage')
    const node = cluster.node(1)
    await node.start({ NODE_V8_COVERAGE: directory })
    const prefix = `coverage-${node.pid}-`
    await node.stop()
    const sources = readdirSync(directory)
      .filter((file) => file.startsWith(prefix))
      .flatMap((file): { url: string }[] => JSON.parse(readFileSync(join(directory, file), 'utf8')).result)
      .filter(({ url }) => url.includes('/dist/programs/'))
      .flatMap(({ url }): string[] => JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')).sources)
    assert.ok(sources.some((source) => source.includes('server/start-node')))
    const unused = /@peculiar|cli\/certificates|cli\/commands\/(?!serve)|client\/(keeper|primitives|guards)/
    assert.deepEqual(
      sources.filter((source) => unused.test(source)),
      [],
    )
  },
)
