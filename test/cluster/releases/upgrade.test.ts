import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Keeper } from '../../../src/client/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { memberName } from '../../../src/platform/member-id.js'
import { version } from '../../../src/platform/version.js'
import { MAIN } from '../../support/harness/cli.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { MixedVersionLoad } from '../../support/harness/mixed-version-load.js'
import { Program } from '../../support/harness/program.js'
import { needsCommit, PREVIOUS, ReleasedBuild } from '../../support/harness/released-build.js'

const WITHIN_MS = 60_000
const IDLE_TTL_MS = 10_000
const JOB_PERIOD_MS = 10_000

test(
  `a cluster of ${PREVIOUS.version} is upgraded node by node, and its clients notice nothing`,
  { skip: needsCommit(PREVIOUS.commit), timeout: 600_000 },
  (t) => upgrade(t, PREVIOUS),
)

async function upgrade(t: TestContext, from: typeof PREVIOUS): Promise<void> {
  await using old = await ReleasedBuild.of(from.commit)
  await using cluster = await LocalCluster.create({ hasRedis: true })
  await Promise.all(cluster.nodes.map((node) => node.start({}, old.main)))
  await cluster.leader()

  const oldCli = (...args: string[]) =>
    new Program(process.execPath, [old.main, '--connect', cluster.addresses, ...args])
  const run = async (...args: string[]): Promise<string> => {
    await using cli = oldCli(...args)
    const { code, stdout, stderr } = await cli.ended(WITHIN_MS)
    assert.equal(code, 0, `${args.join(' ')}: ${stderr}`)
    return stdout
  }
  const { connect } = await old.client()
  await using first = await connect(cluster.addresses, { ttlMs: 30_000 })
  await using second = await connect(cluster.addresses, { ttlMs: 30_000 })
  const held = await first.lock('held')
  const waiting = second.lock('held')
  waiting.catch(() => undefined)
  await first.once('charge', () => 'charged', { ttl: '1h' })
  const untilStopped = 'trap "exit 0" TERM; echo "$LOCKKEEPER_TOKEN"; while :; do sleep 1; done'
  await using holder = oldCli('lock', 'held-by-cli', '--ttl', '30s', '--', 'sh', '-c', untilStopped)
  const cliToken = Number((await holder.line(/^\d+$/)).text)
  const idle = await Promise.all(
    cluster.clientAddresses.map(async (address, k) => {
      const keeper = await connect(address, { ttlMs: IDLE_TTL_MS })
      t.after(() => keeper.close())
      return await keeper.lock(`idle/${k}`)
    }),
  )
  const jobs = hostJobs([first, second])
  await using load = new MixedVersionLoad(cluster, [first, second])

  const statusOf = (id: number) => eventually(`node ${id} replies`, WITHIN_MS, () => cluster.status(id))
  const restart = async (id: number, main: string): Promise<void> => {
    await load.avoid(id)
    assert.deepEqual(await cluster.node(id).stop(), { code: 0, signal: null }, cluster.node(id).output())
    await cluster.node(id).start({}, main)
  }
  /** The node leads when it stops, so that the leadership passes between the versions. */
  const replace = async (id: number, main: string, level: number): Promise<void> => {
    await run('transfer', memberName((await statusOf(id)).nodeId))
    await load.continues()
    await Promise.all([restart(id, main), run('lock', 'short', '--', 'true')])
    await load.continues()
    await cluster.settled()
    assert.equal((await statusOf(id)).version, main === MAIN ? version : from.version)
    await eventually(`all nodes are on level ${level}`, WITHIN_MS, async () => {
      const statuses = await Promise.all(cluster.nodes.map((node) => cluster.status(node.id)))
      return statuses.every((status) => status?.featureLevel === level) || undefined
    })
  }
  await replace(1, MAIN, from.level)
  await replace(2, MAIN, from.level)
  await replace(1, old.main, from.level)
  await replace(3, MAIN, from.level)
  await replace(1, MAIN, FEATURE_LEVEL)

  await load.continues()
  const late = cluster.node(2)
  await load.avoid(late.id)
  await late.stop()
  if (from.level === FEATURE_LEVEL) {
    await late.start({}, old.main)
    await cluster.settled()
    assert.equal((await statusOf(late.id)).version, from.version)
    await late.stop()
  } else {
    // It is too late to go back, and the attempt does no harm.
    // It stops before it is ready if its checkpoint has the new level, and afterwards if only its log has it.
    await late.start({}, old.main).catch(() => undefined)
    assert.equal((await within('the old version stops', WITHIN_MS, late.ended))?.code, EXIT.fatal)
    assert.match(late.output(), /upgrade this node/)
  }
  await late.start()
  await cluster.settled()
  await load.continues()

  const isSteady = async (name: string) => (await second.get(name)).holders[0]?.ttlLeftMs === IDLE_TTL_MS
  for (const { name, signal } of idle) {
    await eventually(
      `"${name}" is renewed without the log`,
      WITHIN_MS,
      async () => (await isSteady(name)) || undefined,
    )
    assert.equal(signal.aborted, false)
  }
  await Promise.all(idle.map((lock) => lock.release()))
  assert.equal(await second.once('charge', () => 'charged again', { ttl: '1h' }), 'charged')
  assert.equal(JSON.parse(await run('show', 'held-by-cli', '--json')).holders[0].token, cliToken)
  holder.signal('SIGTERM')
  assert.equal((await holder.ended()).code, 0, holder.stderr)
  assert.equal(held.signal.aborted, false)
  assert.equal((await second.get('held')).holders[0]?.token, held.token)
  await held.release()
  await using next = await waiting
  assert.ok(next.token > cliToken)
  for (const node of cluster.nodes) assert.ok(node.isRunning, node.output())
  await jobs.assertEachTimeRanOnce()
}

/**
 * Starts ten jobs on each host, so that one of them is due in each second. Their expressions restrict both day fields, which level 9
 * allows only for those that are stored.
 */
function hostJobs(hosts: readonly Keeper[]) {
  const errors: unknown[] = []
  const duesByJob = Array.from({ length: JOB_PERIOD_MS / 1_000 }, (_, second) => {
    const dues: number[] = []
    const options = { cron: `${second}-59/10 * * 1-31 * MON`, onError: (error) => errors.push(error) }
    for (const host of hosts) host.schedule(`cron/${second}`, options, ({ due }) => dues.push(due!.getTime()))
    return dues
  })
  return {
    async assertEachTimeRanOnce(): Promise<void> {
      const nowMs = Date.now()
      await eventually(
        'each job runs again',
        WITHIN_MS,
        () => duesByJob.every((dues) => dues.at(-1)! > nowMs) || undefined,
      )
      for (const dues of duesByJob)
        assert.deepEqual(
          dues,
          dues.map((_, k) => dues[0]! + k * JOB_PERIOD_MS),
        )
      assert.deepEqual(errors, [])
    },
  }
}
