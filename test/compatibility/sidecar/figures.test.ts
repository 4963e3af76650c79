// runner: full-only

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { SidecarProcess, SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs, needsLinux } from '../../support/needs.js'
import { BalancedServers } from '../haproxy/balanced-servers.js'

const WATCH_MS = 15_000
const TICK_MS = 10

/** Prints the figures of the sidecar in docs/reference/performance.md. */
it('HAProxy has a leader again after each failure, and a standby is idle', {
  skip: needs('haproxy') || needsLinux('/proc'),
}, async (t) => {
  const cluster = await LocalCluster.start()
  t.after(() => cluster.stop())
  await using keeper = await connect(cluster.addresses)
  await using web = new BalancedServers(cluster)
  await web.start()

  /** Prints the longest time between two replies, from the fault until `leader` has replied and `watchMs` have passed. */
  async function measure(what: string, fault: () => unknown, leader: string, watchMs = 0): Promise<void> {
    await eventually('a standby stands', SOON_MS, async () => (await keeper.get('web')).waiters[0])
    const beganMs = performance.now()
    let [lastMs, gapMs] = [beganMs, 0]
    await fault()
    await eventually(`${leader} replies`, SOON_MS, async () => {
      const reply = await web.ask()
      if (reply === undefined) return undefined
      gapMs = Math.max(gapMs, performance.now() - lastMs)
      lastMs = performance.now()
      return (reply === leader && lastMs - beganMs >= watchMs) || undefined
    })
    t.diagnostic(`longest time without a reply after ${what}: ${Math.round(gapMs)} ms`)
  }

  await measure('a resignation', () => keeper.requestRelease('web'), 'b')
  await measure('a killed sidecar', () => web.sidecars.b.signal('SIGKILL'), 'a')
  await web.startSidecar('b')
  await using standby = await SidecarProcess.start(['web', 'c', '--forever', '--connect', cluster.addresses])
  await eventually('both stand', SOON_MS, async () => (await keeper.get('web')).waiters[1])
  const node = await cluster.leader()
  await measure('a killed leader of the cluster', () => node.kill(), 'a', WATCH_MS)

  const { sessionLabel } = (await keeper.get('web')).waiters.find(({ data }) => data === 'c')!
  const cpuMs = (): number => {
    const fields = readFileSync(`/proc/${sessionLabel.split(' ').at(-1)}/stat`, 'utf8')
      .split(') ')[1]!
      .split(' ')
    return (Number(fields[11]) + Number(fields[12])) * TICK_MS
  }
  const beforeMs = cpuMs()
  await setTimeout(2 * WATCH_MS)
  const percent = (100 * (cpuMs() - beforeMs)) / (2 * WATCH_MS)
  t.diagnostic(`a standby without a check takes ${percent.toFixed(2)} % of a core`)
  await standby.answers(503)
  assert.ok(percent < 1)
})
