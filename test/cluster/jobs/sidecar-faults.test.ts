// runner: full-only
import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { ClientProxies } from '../../../scripts/cluster/client-proxies.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { effort } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { ask, SidecarProcess, SOON_MS } from './sidecar-process.js'

const TRANSLATE = new URL('../../support/harness/translate-addresses.js', import.meta.url).href

/** Each 200 of a sidecar. It has led at some moment between the two times. */
interface LeaderSample {
  readonly host: number
  readonly token: number
  readonly sentMs: number
  readonly receivedMs: number
}

it('two sidecars never both lead, and one leads again after each fault', async (t) => {
  const cluster = await LocalCluster.create({ nodes: effort(1, 3) })
  t.after(() => cluster.stop())
  const hosts = await Promise.all(
    ['a', 'b'].map(async (value) => {
      const network = await ClientProxies.to(cluster)
      const sickFile = join(cluster.directory, `${value}-is-sick`)
      const sidecar = await SidecarProcess.start(
        [
          ...['web', value, '--forever', '--ttl', '3s', '--connect', cluster.addresses],
          ...['--check', `test ! -e ${sickFile}`, '--check-interval', '200ms', '--check-failures', '2'],
        ],
        {
          NODE_OPTIONS: `--import=${TRANSLATE}`,
          TRANSLATED_ADDRESSES: JSON.stringify(Object.fromEntries(network.translation)),
        },
      )
      t.after(() => Promise.all([sidecar[Symbol.asyncDispose](), network[Symbol.asyncDispose]()]))
      return { network, sickFile, sidecar }
    }),
  )
  const samples: LeaderSample[] = []
  let isOver = false
  t.after(() => {
    isOver = true
  })
  const polling = hosts.map(async ({ sidecar }, host) => {
    for (; !isOver; await setTimeout(20)) {
      const sentMs = performance.now()
      const reply = await ask(`http://${sidecar.address}/leader`, SOON_MS)
      if (reply?.status === 200)
        samples.push({ host, token: JSON.parse(reply.body).token, sentMs, receivedMs: performance.now() })
    }
  })
  const leads = (isWanted: (host: number) => boolean = () => true): Promise<LeaderSample> => {
    const sinceMs = performance.now()
    return eventually('a sidecar leads', SOON_MS, () =>
      samples.find(({ host, sentMs }) => sentMs > sinceMs && isWanted(host)),
    )
  }

  await Promise.all(hosts.map(({ sidecar }) => sidecar.answers(503, null)))
  await Promise.all(cluster.nodes.map((node) => node.start()))
  type Fault = (host: (typeof hosts)[number]) => unknown
  const faults: [begin: Fault, end: Fault][] = [
    [({ sickFile }) => writeFileSync(sickFile, ''), ({ sickFile }) => rmSync(sickFile)],
    [({ sidecar }) => sidecar.signal('SIGSTOP'), ({ sidecar }) => sidecar.signal('SIGCONT')],
    [({ network }) => network.cut(), ({ network }) => network.heal()],
  ]
  for (let round = 0; round < effort(1, 3); round++) {
    for (const [begin, end] of faults) {
      const { host: old } = await leads()
      begin(hosts[old]!)
      await leads((host) => host !== old)
      end(hosts[old]!)
    }
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    await Promise.all(hosts.map(({ sidecar }) => sidecar.answers(503, round === 1 ? null : undefined)))
    for (const { sidecar } of hosts)
      assert.equal((await ask(`http://${sidecar.address}/healthz`, SOON_MS))?.status, 200)
    await Promise.all(cluster.nodes.map((node) => node.start()))
    await leads()
  }
  isOver = true
  await Promise.all(polling)

  const firstOfTerms = samples.filter(
    (each, k) => samples.findIndex(({ token }) => token === each.token) === k,
  )
  const late = samples.filter((each) =>
    firstOfTerms.some(({ token, receivedMs }) => token > each.token && receivedMs < each.sentMs),
  )
  assert.deepEqual(late, [])
  assert.ok(firstOfTerms.length >= 5, `there were ${firstOfTerms.length} terms`)
})
