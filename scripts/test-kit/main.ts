import { quantile } from '../bench/quantile.js'

/** Prints what `lockkeeper/testing` costs a test. */

const STARTS = 50

async function timed<T>(action: () => Promise<T>): Promise<[ms: number, result: T]> {
  const beganMs = performance.now()
  const result = await action()
  return [performance.now() - beganMs, result]
}

function show(what: string, ms: number): void {
  console.log(`${what.padEnd(44)}${ms.toFixed(1).padStart(8)} ms`)
}

const [importMs, { testCluster }] = await timed(() => import('../../src/testing/index.js'))
show('import, with the client', importMs)

const startsMs: number[] = []
for (let seed = 1; seed <= STARTS; seed++) {
  const [ms, cluster] = await timed(() => testCluster({ seed }))
  startsMs.push(ms)
  await cluster.close()
}
show('testCluster(), the first in a process', startsMs[0]!)
show(
  `testCluster(), median of ${STARTS}`,
  quantile(
    startsMs.sort((a, b) => a - b),
    0.5,
  ),
)

for (const nodes of [3, 1] as const) {
  await using cluster = await testCluster({ nodes })
  const keeper = await cluster.connect()
  await keeper.lock('a')
  for (const duration of ['10s', '1h'] as const) {
    const [ms] = await timed(() => cluster.advance(duration))
    show(`advance('${duration}'), one holder, nodes: ${nodes}`, ms)
  }
}
