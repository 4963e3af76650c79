/** Run by names.test.ts, in a network that has only this machine, with 127.0.0.1 as its DNS server. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { FRESH_MS, KnownName } from '../../../src/platform/dns/known-names.js'
import { Lookup } from '../../../src/platform/dns/lookup.js'
import { runCli } from '../../support/harness/cli.js'
import { configure } from '../../support/harness/configure.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { DnsServer } from '../../unit/platform/dns/dns-server.js'

const SOON_MS = 30_000
const IDS = [1, 2, 3]
const SERVICE = '_client._tcp.all.example.test'

await using dns = await DnsServer.start()
await using cluster = await LocalCluster.create({ isSecure: true })
await startNodes()

/** Node N is `nN`, which the search domain completes. */
async function place(id: number, ip: string): Promise<void> {
  dns.set(`n${id}.example.test`, ip)
  const listen = { peer: `${ip}:7201`, client: `${ip}:7101` }
  await configure(cluster, id, { peer: `n${id}:7201`, client: `n${id}:7101`, listen })
}

function connectTo(address: string, connectTimeoutMs = SOON_MS): Promise<Keeper> {
  return connect(address, { tls: cluster.tls, ttlMs: 60_000, connectTimeoutMs })
}

function isServed(keeper: Keeper): Promise<void> {
  return within(
    'a lock is granted',
    SOON_MS,
    keeper.withLock('a', () => {}),
  )
}

/** Every thread waits to open a pipe that has no writer. */
function blockThreadPool(): AsyncDisposable {
  const pipe = join(cluster.directory, 'pipe')
  execFileSync('mkfifo', [pipe])
  const readers = Array.from({ length: Number(process.env.UV_THREADPOOL_SIZE ?? 4) }, () => open(pipe))
  return {
    async [Symbol.asyncDispose]() {
      const writer = openSync(pipe, 'w')
      for (const reader of await Promise.all(readers)) await reader.close()
      closeSync(writer)
    },
  }
}

async function startNodes(): Promise<void> {
  for (const id of IDS) {
    await place(id, `127.0.1.${id}`)
    dns.records.push({ type: 'SRV', name: SERVICE, data: { target: `n${id}.example.test`, port: 7101 } })
  }
  const certs = join(cluster.directory, 'certs')
  await rm(certs, { recursive: true })
  const files = ['--config', join(cluster.directory, 'node-1.yaml'), '--directory', certs]
  await runCli(['certs', 'init', ...files, '--host', 'all', '--host', 'all.example.test'])
  await Promise.all(cluster.nodes.map((node) => node.start()))
}

afterEach(() => {
  dns.ignored = []
  dns.failing = []
})

await test('a client connects, and outlasts each node, while the thread pool is busy', async () => {
  await using _ = blockThreadPool()
  await using keeper = await connectTo('n1:7101')
  for (const node of cluster.nodes) {
    await node.kill()
    await isServed(keeper)
    await node.start()
  }
})

await test('a name with several addresses leads to each node, past a dead one, also if IPv6 queries get no reply', async (t) => {
  dns.set('all.example.test', '127.0.0.9', '127.0.1.1', '127.0.1.2', '127.0.1.3')
  dns.ignored = ['AAAA']
  const connector = createConnector(cluster.tls)
  t.after(() => connector.close())
  const seen = new Set<number>()
  await eventually('all nodes have replied', SOON_MS, async () => {
    const { nodeId } = await connector.call('all:7101', 'getStatus', {}, SOON_MS)
    return seen.add(nodeId).size === IDS.length || undefined
  })
})

await test('clients and operators find the nodes in SRV records', async () => {
  await using keeper = await connectTo(`srv:${SERVICE}`)
  await isServed(keeper)
  const { stdout, stderr } = await runCli(['--tls', cluster.tls, 'members', '--connect', `srv:${SERVICE}`])
  assert.match(stdout, /n3:7101/, stderr)
})

await test('an error names a host that does not exist, and the domain of SRV records that the certificate lacks', async (t) => {
  const name = '_client._tcp.forged.test'
  dns.records.push({ type: 'SRV', name, data: { target: 'all.example.test', port: 7101 } })
  const connector = createConnector(cluster.tls)
  t.after(() => connector.close())
  const call = (address: string) => connector.call(address, 'getStatus', {}, SOON_MS)
  dns.set('all.example.test', '127.0.1.1')
  await assert.rejects(call(`srv:${name}`), /forged\.test\.? is not in the cert/)
  await assert.rejects(call('nobody:7101'), /can't resolve nobody:7101 .*ENOTFOUND/)
})

await test('peers and clients follow names to new addresses', async () => {
  await using keeper = await connectTo('n1:7101')
  for (const node of cluster.nodes) {
    await node.stop()
    await isServed(keeper)
    await place(node.id, `127.0.2.${node.id}`)
    await node.start()
  }
})

await test('the last known addresses are used while the DNS server is silent', async () => {
  await using keeper = await connectTo('n1:7101')
  dns.ignored = ['A', 'AAAA']
  const name = KnownName.of('n1:7101')
  const endMs = performance.now() + 2 * FRESH_MS
  while (performance.now() < endMs) await isServed(keeper)
  assert.deepEqual(await name.endpoints(), [{ host: '127.0.2.1', port: 7101 }])
  await keeper.close()
  await using later = await connectTo('n1:7101')
  await isServed(later)
})

await test('a failure of the DNS server is not reported as a missing name, whose addresses would be forgotten', async () => {
  dns.failing = [SERVICE]
  await assert.rejects(new Lookup().find(`srv:${SERVICE}`), { code: 'ESERVFAIL' })
})

await test('a silent DNS server keeps neither a command nor a closed client alive', async () => {
  dns.ignored = ['A', 'AAAA']
  assert.equal((await runCli(['status', '--connect', 'silent:7101'])).code, 69)
  const cancelled = assert.rejects(KnownName.of('silent:7101').endpoints(), { code: 'ECANCELLED' })
  await assert.rejects(connectTo('silent:7101', 100), { code: 'NOT_CONNECTED' })
  await cancelled
})
