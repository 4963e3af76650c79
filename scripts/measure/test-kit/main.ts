import { quantile } from '../bench/quantile.js'

/** Prints what `lockkeeper/testing` costs a test. On a busy machine, the processor time (of all threads) varies less. */

const STARTS = 50

type ElapsedAndProcessorMs = readonly number[]

async function timed<T>(action: () => Promise<T>): Promise<[ElapsedAndProcessorMs, T]> {
  const [beganMs, usage] = [performance.now(), process.cpuUsage()]
  const result = await action()
  const { user, system } = process.cpuUsage(usage)
  return [[performance.now() - beganMs, (user + system) / 1_000], result]
}

function show(what: string, times: ElapsedAndProcessorMs): void {
  const [elapsed, processor] = times.map((ms) => ms.toFixed(1).padStart(8))
  console.log(`${what.padEnd(40)}${elapsed} ms elapsed${processor} ms of processor time`)
}

const [importMs, { testCluster }] = await timed(() => import('../../../src/testing/index.js'))
show('import, with the client', importMs)

const starts: ElapsedAndProcessorMs[] = []
for (let seed = 1; seed <= STARTS; seed++) {
  const [ms, cluster] = await timed(() => testCluster({ seed }))
  starts.push(ms)
  await cluster.close()
}
const sorted = (column: number): number[] => starts.map((ms) => ms[column]!).sort((a, b) => a - b)
show('testCluster(), the first in a process', starts[0]!)
show(`testCluster(), median of ${STARTS}`, [quantile(sorted(0), 0.5), quantile(sorted(1), 0.5)])

for (const nodes of [3, 1] as const) {
  await using cluster = await testCluster({ nodes })
  const keeper = await cluster.connect()
  await keeper.lock('a')
  for (const duration of ['10s', '1h'] as const) {
    const [ms] = await timed(() => cluster.advance(duration))
    show(`advance('${duration}'), one holder, nodes: ${nodes}`, ms)
  }
}
