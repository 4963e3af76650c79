import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { REPORT_MS, SILENT_REPORTS_MAX } from '../../../src/platform/gateway-control.js'
import { assertLogged } from '../../support/harness/logged.js'

const block = (ms: number): string => `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${ms});`

/** The environment of a node whose processes run this code first. */
async function preloading(cluster: LocalCluster, code: string): Promise<NodeJS.ProcessEnv> {
  const file = join(cluster.directory, 'preload.cjs')
  await writeFile(file, code)
  return { NODE_OPTIONS: `--require ${file}` }
}

test('a second SIGTERM ends a node that waits for its disk during its start', {
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1 })
  const node = cluster.node(1)
  // To open a pipe without a writer blocks a thread as a stalled disk does.
  execFileSync('mkfifo', [join(cluster.dataDirectory(1), 'identity')])
  const starting = assert.rejects(node.start(), /ended/)
  await assertLogged(node, /"starting"/)
  process.kill(node.pid!, 'SIGINT')
  await assertLogged(node, /Send it again to exit at once/)
  assert.equal((await node.kill('SIGTERM'))?.signal, 'SIGTERM')
  await starting
})

test('a second SIGTERM ends a node whose event loop is blocked', { timeout: 60_000 }, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1 })
  const node = cluster.node(1)
  const blocks = `() => { require('node:fs').writeSync(2, 'is blocked\\n'); ${block(120_000)} }`
  const soon = `process.once('SIGTERM', () => setImmediate(() => setImmediate(${blocks})))`
  await node.start(await preloading(cluster, soon))
  process.kill(node.pid!, 'SIGTERM')
  await assertLogged(node, /is blocked/)
  assert.equal((await node.kill('SIGTERM'))?.signal, 'SIGTERM')
})

test('a gateway that takes long to load gRPC for its first client is not ended', {
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1 })
  const slow = `console.error('gRPC is slow'); ${block((SILENT_REPORTS_MAX + 3) * REPORT_MS)}`
  const hook = `require('node:module').registerHooks({ load(url, context, next) {
    const module = next(url, context)
    return url.includes('/grpc-server') ? { ...module, source: ${JSON.stringify(slow)} + module.source } : module
  } })`
  await cluster.node(1).start(await preloading(cluster, hook))
  await using keeper = await connect(cluster.addresses, { protocol: 'grpc', connectTimeoutMs: 25_000 })
  await keeper.withLock('a', () => {})
  await assertLogged(cluster.node(1), /gRPC is slow/)
  assert.doesNotMatch(cluster.node(1).output(), /ending the gateway/)
})
