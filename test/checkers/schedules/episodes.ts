import { RefusedError } from '../../../src/client/index.js'
import type { JobHistory, NotedRun } from './history.js'
import { editedTiming, timeAfter } from './jobs.js'
import { HOUR, MINUTE, SECOND, span, timeText } from './spans.js'
import type { Stage } from './stage.js'

/** Something that happens to an application. It aims at the times of one job, meets the others by chance, and repairs what it broke. */
export type Episode = (stage: Stage, job: JobHistory) => Promise<void>

/** An episode does not wait longer than this for the moment that it aims at. */
const AIM_MS_MAX = 31 * MINUTE

export const EPISODES: readonly Episode[] = [
  deploy,
  edit,
  edit,
  killHost,
  loseAllHosts,
  stopCluster,
  stopCluster,
  hang,
  failAndRunNow,
  pause,
  holdName,
  forget,
]

async function deploy(stage: Stage, job: JobHistory, change = (): void => undefined): Promise<void> {
  const { random, hosts } = stage
  await untilBeforeNextTime(stage, job, random.between(0, 15 * SECOND))
  const isRolling = random.chance(0.5)
  stage.trace('episode', isRolling ? 'a deployment, host by host' : 'a deployment that stops all hosts first')
  stage.shared.deployments.push(span(stage.nowMs))
  change()
  for (const host of [...hosts]) {
    if (isRolling) await stage.startHost()
    await host.shutDown()
  }
  await stage.pass(random.between(0, 25 * SECOND))
  await stage.startMissingHosts()
}

function edit(stage: Stage, job: JobHistory): Promise<void> {
  return deploy(stage, job, () => {
    job.plan.timing = editedTiming(job.plan.timing, stage.random)
  })
}

async function killHost(stage: Stage, job: JobHistory): Promise<void> {
  const { random } = stage
  const run = await untilRunning(stage, job)
  if (run !== undefined)
    await stage.pass(run.fromMs + random.between(0.3, 0.8) * job.plan.takesMs - stage.nowMs)
  stage.trace('episode', 'a host is killed')
  const hosts = [...stage.hosts]
  const victim = hosts.find(({ label }) => label === run?.host) ?? random.pick(hosts)
  victim.kill()
  await stage.pass(random.between(0, 3 * MINUTE))
  await stage.startMissingHosts()
}

async function loseAllHosts(stage: Stage): Promise<void> {
  stage.trace('episode', 'all hosts are killed')
  for (const host of [...stage.hosts]) host.kill()
  await stage.pass(troubleMs(stage))
  await stage.startMissingHosts()
}

async function stopCluster(stage: Stage, job: JobHistory): Promise<void> {
  const { random, cluster } = stage
  if (random.chance(0.7)) await untilRunning(stage, job)
  const how = random.pick(['signal', 'power cut'] as const)
  stage.trace('episode', `all nodes stop by a ${how}`)
  const outage = span(stage.nowMs)
  stage.shared.outages.push(outage)
  await cluster.stopNodes(cluster.nodes.ids, how)
  if (random.chance(0.6)) await untilBeforeNextTime(stage, job, -random.between(0, 40 * SECOND))
  else await stage.pass(troubleMs(stage))
  await cluster.startNodes()
  outage.toMs = stage.nowMs
  stage.trace('episode', 'the nodes are back')
}

async function hang(stage: Stage, job: JobHistory): Promise<void> {
  stage.trace('episode', `the next run of ${job.plan.name} hangs`)
  job.plan.next = 'hangs'
  await stage.pass(AIM_MS_MAX, () => job.plan.next === undefined)
  const run = job.plan.next === undefined ? job.runs.at(-1) : undefined
  job.plan.next = undefined
  if (run === undefined) return
  await stage.pass(troubleMs(stage))
  for (const host of [...stage.hosts]) if (host.label === run.host) await host.shutDown()
  await stage.startMissingHosts()
}

async function failAndRunNow(stage: Stage, job: JobHistory): Promise<void> {
  if (stage.random.chance(0.7)) {
    job.plan.next = 'fails'
    await stage.pass(AIM_MS_MAX, () => job.plan.next === undefined && job.runs.at(-1)?.end !== undefined)
    await stage.pass(stage.random.between(SECOND, 20 * SECOND))
  }
  const namesTime = stage.random.chance(0.3) && stage.options.level >= 9
  await runNow(stage, job, namesTime ? job.runs.at(-2)?.dueMs : undefined)
}

async function pause(stage: Stage, job: JobHistory): Promise<void> {
  const { name } = job.plan
  const paused = span(stage.nowMs)
  job.pauses.push(paused)
  stage.trace(name, 'is paused')
  await stage.cluster.operator.suspend(name)
  await stage.pass(troubleMs(stage))
  await stage.cluster.operator.resume(name)
  paused.toMs = stage.nowMs
  stage.trace(name, 'is resumed')
}

async function holdName(stage: Stage, job: JobHistory): Promise<void> {
  const { cluster, random } = stage
  const { name } = job.plan
  const { keeper } = await cluster.connect(`holder-${stage.nowMs}`, MINUTE)
  const held = span(stage.nowMs)
  const lock = await cluster.settled(keeper.tryLock(name))
  if (lock !== null) {
    job.holds.push(held)
    stage.trace(name, 'is locked by another client')
    await stage.pass(random.between(SECOND, 5 * MINUTE))
    if (random.chance(0.6)) await runNow(stage, job, undefined)
    await stage.pass(random.between(SECOND, 5 * MINUTE))
    await cluster.settled(lock.release())
    held.toMs = stage.nowMs
    stage.trace(name, 'is unlocked')
  }
  await cluster.settled(keeper.close())
}

async function forget(stage: Stage, job: JobHistory): Promise<void> {
  const atMs = stage.nowMs
  await unlessRefused(stage, job, 'forget', async () => {
    await stage.cluster.operator.forget(job.plan.name)
    job.forgottenAtMs.push(atMs)
  })
}

/** One of three clocks is wrong. Mostly another node is away for a while, which leaves the cluster with two clocks that differ. */
export async function setClockWrong(stage: Stage): Promise<void> {
  const { random, cluster, shared } = stage
  const { ids, clockErrorsMs } = cluster.nodes
  const wrong = random.pick(ids)
  const errorMs = random.pick([-1, -1, 1]) * random.pick([2 * MINUTE, 10 * MINUTE, 2 * HOUR])
  stage.trace('episode', `the clock of node ${wrong} is wrong by ${errorMs / MINUTE} minutes`)
  clockErrorsMs.set(wrong, errorMs)
  await stage.pass(random.between(0, 2 * MINUTE))
  if (random.chance(0.8)) {
    const absent = random.pick(ids.filter((id) => id !== wrong))
    const slow = { ...span(stage.nowMs), behindMs: -errorMs }
    stage.trace('episode', `node ${absent} stops`)
    await cluster.stopNodes([absent], random.pick(['signal', 'power cut'] as const))
    shared.outages.push(span(slow.fromMs, stage.nowMs))
    await stage.pass(random.between(MINUTE, 8 * MINUTE))
    await cluster.startNodes()
    stage.trace('episode', `node ${absent} is back`)
    if (errorMs < 0) shared.slowClocks.push({ ...slow, toMs: stage.nowMs })
    await stage.pass(random.between(0, 2 * MINUTE))
  }
  stage.trace('episode', `the clock of node ${wrong} is corrected`)
  clockErrorsMs.delete(wrong)
}

async function runNow(stage: Stage, job: JobHistory, askedDueMs: number | undefined): Promise<void> {
  const atMs = stage.nowMs
  const what = askedDueMs === undefined ? 'run now' : `run now for ${timeText(askedDueMs)}`
  await unlessRefused(stage, job, what, async () => {
    const repliedDueMs = await stage.cluster.operator.runNow(job.plan.name, askedDueMs)
    job.requests.push({ atMs, askedDueMs, repliedDueMs })
  })
  await stage.pass(SECOND)
}

async function unlessRefused(
  stage: Stage,
  job: JobHistory,
  what: string,
  call: () => Promise<void>,
): Promise<void> {
  stage.trace(job.plan.name, `the operator asks: ${what}`)
  await call().catch((error: unknown) => {
    if (!(error instanceof RefusedError && ['CONFLICT', 'NOT_HELD'].includes(error.code))) throw error
    stage.trace(job.plan.name, `refused: ${error.message}`)
  })
}

function troubleMs({ random }: Stage): number {
  return (
    random.between(0.7, 1) *
    random.pick([5 * SECOND, MINUTE, 4 * MINUTE, 10 * MINUTE, 30 * MINUTE, 90 * MINUTE])
  )
}

async function untilBeforeNextTime(stage: Stage, { plan, runs }: JobHistory, leadMs: number): Promise<void> {
  const sinceMs = plan.timing.cron === undefined ? (runs.at(-1)?.fromMs ?? 0) : stage.nowMs
  const waitMs = timeAfter(plan.timing, sinceMs) - leadMs - stage.nowMs
  if (waitMs <= AIM_MS_MAX) await stage.pass(waitMs)
}

async function untilRunning(stage: Stage, job: JobHistory): Promise<NotedRun | undefined> {
  const running = (): NotedRun | undefined => job.runs.findLast(({ end }) => end === undefined)
  if (running() === undefined) await untilBeforeNextTime(stage, job, -200)
  return running()
}
