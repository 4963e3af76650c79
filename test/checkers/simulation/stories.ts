import { ClaimMode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { operation, waiting } from '../../unit/service/plain.js'
import type { ClaimFields, GrantedClaim, Participant } from './participant.js'

export type Story = (participant: Participant) => Promise<void>

/** Each kind of use has its own names. Sometimes a participant uses a wrong one. */
const NAMES = {
  locks: ['lock/a', 'lock/b', 'lock/c'],
  semaphores: ['sem/a', 'sem/b'],
  pools: ['sem/resized'],
  once: ['once/a', 'once/b'],
  leaders: ['leader/a'],
  groups: ['group/a'],
  crons: ['cron/a'],
} as const
export const PARTICIPANTS_NAMES: readonly string[] = Object.values(NAMES).flat()
const MISTAKEN = 0.03
const CAPACITY = 3
const OWNERS = ['task-1', 'task-2']
const WAITS_MS = [0, 100, 500, 2_000, 2_000, undefined]

function nameOf(random: Random, use: keyof typeof NAMES): string {
  return random.pick(random.chance(MISTAKEN) ? PARTICIPANTS_NAMES : NAMES[use])
}

function wait(random: Random): ClaimFields {
  return waiting(random.pick(WAITS_MS))
}

/** Readers and writers, who upgrade and downgrade. */
const readOrWrite: Story = async (participant) => {
  const { random } = participant
  const names = [nameOf(random, 'locks')]
  const mode = random.pick([ClaimMode.EXCLUSIVE, ClaimMode.SHARED, ClaimMode.SHARED])
  const priority = random.pick([0, 0, 0, 1, 2])
  const lockDelayMs = random.pick([0, 0, 0, 200, 1_000])
  const held = await participant.acquire(names, { mode, ...wait(random), priority, lockDelayMs })
  if (held === undefined) return
  await participant.hold()
  const more = random.chance(0.6)
    ? await (mode === ClaimMode.SHARED ? upgrade : downgrade)(participant, names, held)
    : held
  await participant.hold()
  await participant.release(more, { cooldownMs: random.pick([0, 0, 0, 0, 300]) })
}

async function upgrade(
  participant: Participant,
  names: readonly string[],
  held: GrantedClaim,
): Promise<GrantedClaim> {
  const { random } = participant
  return (await participant.acquire(names, { ...wait(random), upgradeToken: held.token })) ?? held
}

async function downgrade(
  participant: Participant,
  _names: readonly string[],
  held: GrantedClaim,
): Promise<GrantedClaim> {
  await participant.do(operation('downgrade', { token: held.token }))
  return held
}

const takePermits: Story = async (participant) => {
  const { random } = participant
  const capacity = random.chance(MISTAKEN) ? CAPACITY + 1 : CAPACITY
  const permits = random.integer(1, 2)
  const fields = { mode: ClaimMode.PERMITS, permits, capacity, ...wait(random) }
  const held = await participant.acquire([nameOf(random, 'semaphores')], fields)
  if (held === undefined) return
  await participant.hold()
  await participant.release(held)
}

const takeSeveral: Story = async (participant) => {
  const { random } = participant
  const names = random.some(NAMES.locks, 0.7)
  if (names.length === 0) return
  const mode = random.pick([ClaimMode.EXCLUSIVE, ClaimMode.SHARED])
  const priority = random.pick([0, 3])
  const held = await participant.acquire(names, { mode, ...wait(random), priority })
  if (held === undefined) return
  await participant.hold()
  await participant.release(held)
}

const takeFree: Story = async (participant) => {
  const { random } = participant
  if (participant.level < 4) return
  const names = [...NAMES.locks, ...NAMES.crons, random.pick(NAMES.semaphores)]
  const held = await participant.acquireAny(names, random.integer(1, 3))
  await participant.hold()
  for (const each of held) await participant.release(each)
}

/** Programs disagree on the capacity of a semaphore, and resize it while they hold it and wait for it. */
const resize: Story = async (participant) => {
  const { random } = participant
  if (participant.level < 4) return
  const use = async (capacity: number): Promise<void> => {
    const fields = { mode: ClaimMode.PERMITS, permits: random.integer(1, 2), capacity, ...wait(random) }
    const held = await participant.acquire(NAMES.pools, fields)
    await participant.hold()
    if (held !== undefined) await participant.release(held)
  }
  const capacity = random.integer(0, 4)
  const request = operation('resize', { name: NAMES.pools[0], capacity, unset: capacity === 0 })
  await Promise.all([use(2), use(CAPACITY), participant.do(request)])
}

/** Acquires names one after the other, in any order, for one task. Others do the same, so deadlocks are likely. */
const nest: Story = async (participant) => {
  const { random } = participant
  const owner = random.pick(OWNERS)
  const held: GrantedClaim[] = []
  for (let k = random.integer(2, 3); k > 0; k--) {
    const reentrant = random.chance(0.3)
    const priority = random.pick([0, 0, 0, 1])
    const lock = { owner, reentrant, priority, waitMs: 1_000 }
    const permit = { owner, mode: ClaimMode.PERMITS, permits: 1, capacity: CAPACITY, waitMs: 1_000 }
    const next = random.chance(0.2)
      ? await participant.acquire([random.pick(NAMES.semaphores)], permit)
      : await participant.acquire([random.pick(NAMES.locks)], lock)
    if (next !== undefined) held.push(next)
    await participant.hold()
  }
  for (const each of held.reverse()) await participant.release(each)
}

const doOnce: Story = async (participant) => {
  if (participant.level < 7) return
  const { random } = participant
  const fingerprint = random.chance(0.1) ? 'other work' : 'work'
  const held = await participant.acquire([nameOf(random, 'once')], {
    ...wait(random),
    mode: ClaimMode.WORK,
    run: random.integer(1, 2 ** 48),
    ttlMs: 3_000,
    repeatable: true,
    fingerprint,
  })
  if (held === undefined) return
  await participant.hold()
  const result = { result: `done by ${held.label}`, resultTtlMs: random.pick([5, 50, 500, 3_000]) }
  await participant.release(held, random.chance(0.8) ? result : {})
}

/** Campaigns, proclaims a value, and hands over to another candidate. */
const lead: Story = async (participant) => {
  const { random } = participant
  const name = random.pick(NAMES.leaders)
  const held = await participant.acquire([name], { ...wait(random), data: 'a value' })
  if (held === undefined) return
  await participant.hold()
  await participant.do(operation('update', { token: held.token, data: `of ${held.label}` }))
  const waiters = random.chance(0.7) ? await participant.waiters(name) : []
  const successor = waiters.length === 0 ? 0 : random.pick(waiters)
  const [stranger] = random.chance(0.3) ? await participant.waiters(random.pick(NAMES.locks)) : []
  // A successor that waits for another name, and a token of another claim: both are refused.
  if (stranger !== undefined)
    await participant.do(operation('release', { token: held.token, successor: stranger }))
  if (random.chance(0.1)) await participant.do(operation('release', { token: held.token - 1 }))
  const cooldownMs = random.pick([0, 0, 100])
  await participant.release(held, { successor, cooldownMs })
}

const join: Story = async (participant) => {
  const { random } = participant
  const name = nameOf(random, 'groups')
  const held = await participant.acquire([name], { mode: ClaimMode.MEMBER, data: 'hello' })
  if (held === undefined) return
  await participant.hold()
  await participant.do(operation('update', { token: held.token, data: 'still here' }))
  await participant.hold()
  await participant.release(held)
}

/** On two hosts whose clocks differ. */
const runOnSchedule: Story = async (participant) => {
  const { random } = participant
  const rest = { minHoldMs: random.pick([100, 700]), lockDelayMs: random.pick([0, 500]) }
  const held = await participant.acquire([nameOf(random, 'crons')], {
    ...waiting(random.pick([0, 1_500])),
    ...rest,
  })
  if (held !== undefined) await participant.release(held)
}

const steal: Story = async (participant) => {
  const { random } = participant
  const names = random.chance(0.2) ? [...NAMES.locks] : [random.pick(PARTICIPANTS_NAMES)]
  const held = await participant.acquire(names, { ...waiting(random.pick([0, 500])), steal: true })
  if (held === undefined) return
  await participant.hold()
  await participant.release(held)
}

const intervene: Story = async (participant) => {
  const { random } = participant
  const name = random.pick(PARTICIPANTS_NAMES)
  const note = 'by an operator'
  const kind = random.pick(['forceRelease', 'requestRelease', 'suspend', 'suspend'] as const)
  if (kind !== 'suspend') {
    await participant.do(operation(kind, { name, note }))
    return
  }
  const forMs = random.pick([200, 1_000, 0])
  await participant.do(operation('suspend', { name, forMs, note }))
  await participant.hold()
  if (forMs === 0 || random.chance(0.5)) await participant.do(operation('resume', { name, note }))
}

/** Several claims on one name end at once, by force or with their session, and requests follow at the same moment. */
const crowd: Story = async (participant) => {
  const { random } = participant
  const [use, fields] = random.pick([
    ['locks', { mode: ClaimMode.SHARED, ...waiting(0) }],
    ['semaphores', { mode: ClaimMode.PERMITS, permits: 1, capacity: CAPACITY, ...waiting(0) }],
    ['groups', { mode: ClaimMode.MEMBER }],
  ] as const)
  const names = [random.pick(NAMES[use])]
  const all = await Promise.all(Array.from({ length: 6 }, () => participant.acquire(names, fields)))
  const held = all.filter((each) => each !== undefined)
  if (use === 'groups' || random.chance(0.3)) return void (await participant.do(operation('closeSession')))
  const upgradeToken = use === 'locks' && random.chance(0.5) ? (held.at(-1)?.token ?? 0) : 0
  const [, next] = await Promise.all([
    participant.do(operation('forceRelease', { name: names[0]!, note: 'all of them' })),
    participant.acquire(names, use === 'locks' ? { ...waiting(0), upgradeToken } : fields),
  ])
  await Promise.all([...held, next].map((each) => each && participant.release(each)))
}

const STORIES: readonly Story[] = [
  readOrWrite,
  readOrWrite,
  readOrWrite,
  takePermits,
  takePermits,
  takeSeveral,
  takeSeveral,
  takeFree,
  resize,
  nest,
  nest,
  doOnce,
  doOnce,
  lead,
  lead,
  join,
  runOnSchedule,
  steal,
  intervene,
  crowd,
]

/** A random story. */
export function story(participant: Participant): Promise<void> {
  return participant.random.pick(STORIES)(participant)
}
