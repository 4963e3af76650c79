/** What hosts of schedules do, new and old ones, and their operators. */
import {
  type AcquireResponse,
  ClaimMode,
  type ScheduleOffer,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { operation, waiting } from '../../unit/service/plain.js'
import type { ClaimFields, Participant } from './participant.js'
import type { ScheduleChecks } from './schedule-checks.js'

/** Operators start no run of these, forget none, and their expressions never change. */
const STEADY = {
  'schedule/steady/strict': { cron: '* * * * * *' },
  'schedule/steady/repeatable': { cron: '*/2 * * * * *' },
} as const
const STRICT = 'schedule/steady/strict'
const CHANGING = 'schedule/changing'
const PERIOD = 'schedule/period'
const CRON_NAMES = [...Object.keys(STEADY), CHANGING]

const NO_TIMES: ScheduleOffer = { cron: '', timeZone: '', everyMs: 0, atLeastMs: 0, queueWhenLate: false }

function drawOffer(name: string, random: Random): ClaimFields {
  const atLeastMs = random.pick([0, 0, 0, 300, 1_500])
  const policy = { ...NO_TIMES, atLeastMs, queueWhenLate: random.chance(0.5) }
  const own = { mode: ClaimMode.SCHEDULE, run: random.integer(1, 2 ** 48) }
  if (name in STEADY) return { ...own, schedule: { ...policy, ...STEADY[name] }, repeatable: name !== STRICT }
  if (name === PERIOD && random.chance(0.2)) return { ...own, schedule: { ...NO_TIMES, atLeastMs: 300 } }
  const times =
    name === PERIOD ? { everyMs: random.pick([300, 1_000]) } : { cron: `*/${random.integer(1, 3)} * * * * *` }
  return { ...own, schedule: { ...policy, ...times }, repeatable: random.chance(0.5) }
}

/** Follows `ask_again`, except that a host sometimes dies after it. */
async function take(
  host: Participant,
  name: string,
  fields: ClaimFields,
): Promise<AcquireResponse | undefined> {
  for (;;) {
    const response = await host.offer(name, fields)
    if (!response?.askAgain) return response?.token ? response : undefined
    if (host.random.chance(0.1)) return undefined
  }
}

async function runJob(host: Participant, checks: ScheduleChecks): Promise<void> {
  const { random } = host
  const name = random.pick([STRICT, ...CRON_NAMES, PERIOD])
  const fields = drawOffer(name, random)
  const granted = await take(host, name, fields)
  if (granted === undefined) return
  const undo = name === STRICT ? checks.begin(name, granted.dueMs!) : undefined
  await host.hold()
  if (random.chance(0.1)) await host.do(operation('release', { token: granted.token }))
  if (random.chance(0.1)) await host.do(operation('forceRelease', { name }))
  const notDone = random.chance(0.15)
  if (notDone) undo?.()
  const outcome = notDone ? { notDone } : { result: '', failed: random.chance(0.3) }
  await host.do(operation('finish', { key: name, run: fields.run, ...outcome }))
}

/** The recipe of 0.10.0: the key of the time, then the lock, and then the key becomes strict. Its clock is near the cluster's. */
async function runAsOldHost(host: Participant, checks: ScheduleChecks): Promise<void> {
  const dueMs = (Math.floor(host.wallMs / 1_000) + host.random.pick([-1, 0, 0, 1])) * 1_000
  const key = `${STRICT}@${new Date(dueMs).toISOString()}`
  const work = {
    mode: ClaimMode.WORK,
    run: host.random.integer(1, 2 ** 48),
    ttlMs: 4_000,
    lockDelayMs: 500,
    ...waiting(1_000),
  }
  const claim = await take(host, key, { ...work, repeatable: true })
  if (claim === undefined) return
  const lock = await take(host, STRICT, waiting(0))
  const strict = lock && (await take(host, key, { ...work, ...waiting(0) }))
  if (strict?.token === claim.token) checks.begin(STRICT, dueMs, true)
  await host.hold()
  if (lock) await host.do(operation('release', { token: lock.token }))
  await host.do(operation('finish', { key, run: work.run, result: '0' }))
}

async function intervene(operator: Participant): Promise<void> {
  const { random } = operator
  const name = random.pick([CHANGING, PERIOD])
  const interventions = [
    operation('runSchedule', { name }),
    operation('runSchedule', { name }),
    operation('forgetSchedule', { name }),
    operation('suspend', { name: random.pick(CRON_NAMES), forMs: 700 }),
  ]
  await operator.do(random.pick(interventions))
}

export function scheduleStory(checks: ScheduleChecks): (participant: Participant) => Promise<void> {
  return async (participant) => {
    if (participant.level < 8) return
    const kind = participant.random.integer(1, 20)
    await (kind === 1
      ? intervene(participant)
      : kind <= 3
        ? runAsOldHost(participant, checks)
        : runJob(participant, checks))
  }
}
