/**
 * Random logs of a cluster. Few sessions, slots and names, so that commands meet: repeats, stale ones,
 * strangers, crossings. What a command refers to (a token, a waiter, the next number of a slot) is picked from what a twin
 * has by then, so that most of them mean something.
 */

import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type {
  Acquire,
  Command,
  EntryCommands,
  Mode,
  RequestId,
} from '../../../src/machine/commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { validateCommand } from '../../../src/machine/commands/validate.js'
import fc from '../../support/fast-check.js'
import { options as optionsOf } from './commands.js'
import { Twin } from './twin.js'
import { isHeld, type TwinClaim } from './twin-names.js'

/** A command once it is known what it refers to. */
export type Wish = (twin: Twin) => Command

export const SESSIONS = 5
export const SLOTS = 4
const seldom = fc.integer({ min: 0, max: 19 }).map((n) => n === 0)
const pick = fc.nat(1_000)

export const opens = fc
  .record({ key: fc.integer({ min: 101, max: 100 + SESSIONS }), ttlMs: fc.constantFrom(300, 1_000, 3_000) })
  .map(
    (it): Wish =>
      () => ({ op: 'openSession', label: '', principal: DEFAULT_PRINCIPAL, ...it }),
  )

interface Requester {
  readonly session: number
  readonly who: 'itself' | 'a stranger' | 'the past'
  readonly slot: number
  readonly turn: 'next' | 'same' | 'stale' | 'ahead'
}

export const requester: fc.Arbitrary<Requester> = fc.record({
  session: fc.nat(SESSIONS - 1),
  who: fc.integer({ min: 0, max: 39 }).map((n) => (n === 0 ? 'a stranger' : n === 1 ? 'the past' : 'itself')),
  slot: fc.nat(SLOTS - 1),
  turn: fc
    .integer({ min: 0, max: 15 })
    .map((n) => (['same', 'same', 'stale', 'ahead'] as const)[n] ?? 'next'),
})

/** Mostly of a session that lives, with the next number of a slot that is free. */
export function requestOf({ session, who, slot, turn }: Requester, twin: Twin): RequestId {
  const live = who === 'the past' ? undefined : among(clientsOf(twin), session)
  const id = live?.id ?? session + 1
  const known = twin.answers.filter((each) => each.session === id)
  const isBusy = (number: number): boolean =>
    known.some((each) => each.slot === number && each.answer.startsWith('queued'))
  const slots = Array.from({ length: SLOTS }, (_, k) => (slot + k) % SLOTS)
  const chosen = turn === 'next' ? (slots.find((number) => !isBusy(number)) ?? slot) : slot
  const newest = known.find((each) => each.slot === chosen)?.seq ?? 0
  const seq = { next: newest + 1, same: newest, stale: newest - 1, ahead: newest + 2 }[turn]
  const key = (live?.key ?? 100 + id) + (who === 'a stranger' ? 1 : 0)
  return { session: id, key, slot: chosen, seq: Math.max(seq, 1) }
}

/** The leader has not heard from some sessions. It may name one that is not steady, or a time that is too early or too late. */
const overdue = fc.record({ agoMs: fc.constantFrom(0, 50, 400, 5_000, -100), skipped: fc.nat(3) }).map(
  ({ agoMs, skipped }): Wish =>
    (twin) => {
      const ids = [99, ...twin.sessions.slice(skipped).map(({ id }) => id)]
      const heardAt = Math.max(0, twin.at - agoMs)
      return { op: 'setDeadlines', sessions: ids.map((session) => ({ session, heardAt })) }
    },
)

const speaks = fc
  .record({
    by: requester,
    op: fc.integer({ min: 0, max: 5 }).map((n) => (n === 0 ? 'closeSession' : 'keepAlive')),
  })
  .map(
    ({ by, op }): Wish =>
      (twin) => {
        const { session, key } = requestOf(by, twin)
        const isForced = op === 'closeSession' && session % 3 === 0
        return isForced ? { op: 'endSession', id: session, by: DEFAULT_PRINCIPAL } : { op, session, key }
      },
  )

const LOCKS = ['a', 'b', 'c'] as const
const waitMs = fc.constantFrom(undefined, undefined, undefined, 0, 50, 100, 300, 1_000)
const label = fc.constantFrom('', 'x')
const owner = fc.constantFrom('', 'p', 'q')
const lock: fc.Arbitrary<Mode> = fc.constantFrom('exclusive', 'exclusive', 'shared').map((kind) => ({ kind }))
const names = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...LOCKS).map((name) => [name]) },
  { weight: 2, arbitrary: fc.uniqueArray(fc.constantFrom(...LOCKS), { minLength: 2, maxLength: 3 }) },
)
export const rests = fc.record({
  lockDelayMs: fc.constantFrom(0, 0, 0, 50, 200),
  minHoldMs: fc.constantFrom(0, 0, 0, 60, 250),
})

type Asked = Pick<Acquire, 'names' | 'mode'> & Partial<Pick<Acquire, 'data' | 'options'>>

const plain = names.map((several): Asked => ({ names: several, mode: { kind: 'exclusive' } }))
export const withOptions = fc
  .record({
    names,
    mode: lock,
    owner,
    rests,
    data: fc.constantFrom('', 'd'),
    priority: fc.constantFrom(0, 0, 0, 1, 5),
    reentrant: fc.constantFrom(false, false, true),
  })
  .map((it): Asked => {
    const { names: several, mode, rests: resting, reentrant, data, ...other } = it
    const isReentrant = reentrant && other.owner !== ''
    return {
      names: several,
      mode,
      data,
      options: optionsOf({ ...resting, ...other, reentrant: isReentrant }),
    }
  })
export const readers = fc
  .record({ names, owner })
  .map(
    (it): Asked => ({ names: it.names, mode: { kind: 'shared' }, options: optionsOf({ owner: it.owner }) }),
  )
const thieves = fc.record({ names, rests }).map(
  (it): Asked => ({
    names: it.names,
    mode: { kind: 'exclusive' },
    options: optionsOf({ ...it.rests, steal: true }),
  }),
)
export const permits = fc
  .record({
    permits: fc.integer({ min: 1, max: 3 }),
    otherCapacity: seldom,
    owner,
    rests,
    name: fc.constantFrom('s', 's', 's', 't'),
  })
  .map(
    (it): Asked => ({
      names: [it.name],
      mode: { kind: 'permits', permits: it.permits, capacity: it.otherCapacity ? 5 : 3 },
      options: optionsOf({ ...it.rests, owner: it.owner }),
    }),
  )
export const once = fc.record({ other: seldom, rests }).map(
  (it): Asked => ({
    names: ['k'],
    mode: { kind: 'exclusive' },
    options: optionsOf({ ...it.rests, fingerprint: it.other ? 'other' : 'work' }),
  }),
)
export const members = fc
  .constantFrom('g', 'a', 's', 'k')
  .map((name): Asked => ({ names: [name], mode: { kind: 'member' } }))
/** Uses that do not go together. */
const mixed = fc
  .record({ names: fc.constantFrom(['s'], ['k'], ['a', 'k'], ['b', 's']), mode: lock })
  .map((it): Asked => it)

const asked = fc.oneof(
  { weight: 5, arbitrary: plain },
  { weight: 6, arbitrary: withOptions },
  { weight: 3, arbitrary: readers },
  { weight: 2, arbitrary: thieves },
  { weight: 5, arbitrary: permits },
  { weight: 3, arbitrary: once },
  { weight: 1, arbitrary: members },
  { weight: 1, arbitrary: mixed },
)
export const acquires = fc
  .record({ by: requester, asked, waitMs, label })
  .map(({ by, asked: what, ...it }): Wish => {
    const isMember = what.mode.kind === 'member'
    return (twin) => ({
      op: 'acquire',
      data: '',
      options: DEFAULT_ACQUIRE_OPTIONS,
      ...requestOf(by, twin),
      ...what,
      ...it,
      waitMs: isMember ? undefined : it.waitMs,
    })
  })

/** An upgrade, mostly by the session that holds the shared claim, of the same names in any order. */
const upgrades = fc.record({ by: requester, pick, owner, waitMs, strange: seldom, turned: fc.boolean() }).map(
  (it): Wish =>
    (twin) => {
      const base = among(
        twin.claims.filter((claim) => isHeld(claim) && claim.kind === 'shared'),
        it.pick,
      )
      const known = base?.names ?? ['a']
      return {
        op: 'acquire',
        ...requestOf(it.strange ? it.by : ofSession(it.by, base, twin), twin),
        names: it.turned ? [...known].reverse() : known,
        mode: { kind: 'exclusive' },
        waitMs: it.waitMs,
        label: '',
        data: '',
        options: optionsOf({ upgradeToken: base?.token ?? 1, owner: it.owner }),
      }
    },
)

/** The same owner once more, for one of the names that it holds, or all. */
const reenters = fc.record({ by: requester, pick, mode: lock, one: fc.boolean() }).map(
  ({ by, pick: which, mode, one }): Wish =>
    (twin) => {
      const owned = twin.claims.filter(({ kind, options }) => options.owner !== '' && kind !== 'permits')
      const base = among(owned, which)
      return {
        op: 'acquire',
        ...requestOf(ofSession(by, base, twin), twin),
        names: one ? (base?.names.slice(0, 1) ?? ['a']) : (base?.names ?? ['b']),
        mode,
        waitMs: undefined,
        label: '',
        data: '',
        options: optionsOf({ owner: base?.options.owner ?? 'p', reentrant: true }),
      }
    },
)

/** What somebody does with a claim that is held: mostly its own session. */
const holding = fc.record({ by: requester, pick, strange: seldom })

function onHeld(
  { by, pick: which, strange }: { by: Requester; pick: number; strange: boolean },
  twin: Twin,
): RequestId & { readonly token: number; readonly claim: TwinClaim | undefined } {
  const claim = among(twin.claims.filter(isHeld), which)
  const token = claim?.token ?? 1 + (which % 12)
  return { ...requestOf(strange ? by : ofSession(by, claim, twin), twin), token, claim }
}

const cooldownMs = fc.constantFrom(0, 0, 50, 200)
const releases = fc
  .record({
    on: holding,
    plain: fc.boolean(),
    cooldownMs,
    successor: pick,
    hasSuccessor: fc.boolean(),
    data: fc.constantFrom('done', ''),
    ttlMs: fc.constantFrom(60, 300, 1_000),
    strange: seldom,
  })
  .map(
    (it): Wish =>
      (twin) => {
        const { claim, ...request } = onHeld(it.on, twin)
        const plain = { op: 'release', ...request, successor: 0, cooldownMs: 0, result: undefined } as const
        if (it.plain) return plain
        const followers = twin.claims.filter((each) => !isHeld(each) && claim?.names.includes(each.names[0]!))
        const isOnce = claim?.options.fingerprint !== undefined
        return {
          ...plain,
          successor: it.hasSuccessor ? (among(followers, it.successor)?.id ?? 0) : 0,
          cooldownMs: it.cooldownMs,
          result:
            isOnce !== it.strange
              ? { result: it.data.repeat(it.ttlMs % 3 === 0 ? 1 : 100), resultTtlMs: it.ttlMs }
              : undefined,
        }
      },
  )
const updates = fc.record({ on: holding, data: fc.constantFrom('e', 'f') }).map(
  (it): Wish =>
    (twin) => {
      const { claim, ...request } = onHeld(it.on, twin)
      return { op: 'update', ...request, data: it.data }
    },
)
const downgrades = holding.map(
  (it): Wish =>
    (twin) => {
      const { claim, ...request } = onHeld(it, twin)
      return { op: 'downgrade', ...request }
    },
)

const interventions = fc
  .record({
    by: requester,
    op: fc.constantFrom('forceRelease', 'requestRelease', 'suspend', 'resume', 'resume'),
    pick,
    name: fc.constantFrom('a', 'b', 's', 'k', 'g'),
    ofOne: fc.boolean(),
    forMs: fc.constantFrom(undefined, 40, 150),
    note: fc.constantFrom('', 'why'),
  })
  .map(
    (it): Wish =>
      (twin) => {
        const claim = among(twin.claims.filter(isHeld), it.pick)
        const suspended = among(
          twin.nameAttributes.filter(({ kind }) => kind === 'suspension'),
          it.pick,
        )
        const token = it.ofOne ? (claim?.token ?? 1) : 0
        const name = it.ofOne && it.pick % 8 > 0 ? (claim?.names[0] ?? it.name) : it.name
        const request = { ...requestOf(it.by, twin), name, note: it.note }
        if (it.op === 'suspend') return { op: 'suspend', ...request, forMs: it.forMs }
        if (it.op === 'resume') return { op: 'resume', ...request, name: suspended?.name ?? name }
        return { op: it.op as 'forceRelease', ...request, token }
      },
  )

/** Of what waits, most of the time. */
const cancels = fc.record({ by: requester, pick, strange: seldom }).map(
  (it): Wish =>
    (twin) => {
      const known = among(twin.answers, it.pick)
      const session = twin.sessions.find(({ id }) => id === known?.session)
      if (it.strange || known === undefined || session === undefined)
        return { op: 'cancel', ...requestOf(it.by, twin) }
      return { op: 'cancel', session: session.id, key: session.key, slot: known.slot, seq: known.seq }
    },
)

/** The newest of a slot as it was; or with the same numbers what a newer version knows; or what was refused because it waited; or an unknown request. */
const repeats = fc
  .record({ by: requester, pick, how: fc.constantFrom('same', 'same', 'unknown', 'unknown', 'next', 'new') })
  .map(
    (it): Wish =>
      (twin) => {
        const known = among(twin.answers, it.pick)
        if (known === undefined || it.how === 'new')
          return { op: 'unknownRequest', ...requestOf(it.by, twin) }
        const { session, key, slot, seq } = known.command
        if (it.how === 'unknown') return { op: 'unknownRequest', session, key, slot, seq }
        if (it.how === 'next') return { ...known.command, seq: seq + 1 }
        return known.command
      },
  )

const node = fc.integer({ min: 1, max: 3 })
const address = fc.constantFrom('x:1', 'x:2')
const nodes = fc.oneof(
  fc.record({ node, peer: address, client: address }).map(
    (it): Wish =>
      () => ({ op: 'setMemberAddresses', ...it }),
  ),
  node.map(
    (id): Wish =>
      () => ({ op: 'forgetMember', node: id }),
  ),
  fc.record({ node, disk: fc.integer({ min: 1, max: 2 }) }).map(
    (it): Wish =>
      () => ({ op: 'registerDisk', ...it }),
  ),
  fc.constant((): Command => ({ op: 'raiseFeatureLevel', level: FEATURE_LEVEL })),
  fc.constantFrom(1, 64, 130, 200, 1_000).map(
    (quotaBytes): Wish =>
      () => ({ op: 'setResultQuota', quotaBytes, by: DEFAULT_PRINCIPAL }),
  ),
  fc.integer({ min: 1, max: 2 }).map(
    (foundingId): Wish =>
      () => ({ op: 'foundCluster', foundingId, wallMs: 1, tokensFromClock: false }),
  ),
)

export const wish = fc.oneof(
  { weight: 2, arbitrary: nodes },
  { weight: 2, arbitrary: opens },
  { weight: 3, arbitrary: speaks },
  { weight: 1, arbitrary: overdue },
  { weight: 18, arbitrary: acquires },
  { weight: 3, arbitrary: upgrades },
  { weight: 1, arbitrary: reenters },
  { weight: 9, arbitrary: releases },
  { weight: 1, arbitrary: updates },
  { weight: 2, arbitrary: downgrades },
  { weight: 3, arbitrary: interventions },
  { weight: 3, arbitrary: cancels },
  { weight: 3, arbitrary: repeats },
)

const FIRST: readonly Command[] = [101, 102, 103, 104].map((key) => ({
  op: 'openSession',
  key,
  ttlMs: 2_000,
  label: '',
  principal: DEFAULT_PRINCIPAL,
}))
export const step = fc.record({
  afterMs: fc.constantFrom(0, 0, 1, 50, 100, 300),
  wishes: fc.array(wish, { maxLength: 8 }),
})

const FIRST_LEVELS = [FEATURE_LEVEL, FEATURE_LEVEL, 5, 4, 3, 2, 2, 1, 1]

/**
 * Random logs, with time passing between entries. Some begin at level 1, and may rise. `workMax`: how much one entry
 * does of what nobody asked for in it.
 */
export const entriesWith = (
  workMax: number,
  steps: fc.Arbitrary<{ afterMs: number; wishes: Wish[]; isNewTerm?: boolean }[]> = fc.array(step, {
    maxLength: 40,
  }),
  firstLevels = FIRST_LEVELS,
): fc.Arbitrary<EntryCommands[]> =>
  fc.tuple(steps, fc.constantFrom(...firstLevels)).map(([all, level]) => {
    const twin = new Twin(workMax)
    const story: EntryCommands[] = [{ at: 10, commands: [{ op: 'raiseFeatureLevel', level }, ...FIRST] }]
    twin.apply(story[0]!)
    for (const { afterMs, wishes, isNewTerm } of all) {
      twin.at += afterMs
      if (isNewTerm) twin.term++
      twin.begin()
      const commands = wishes.map((each) => fulfilled(each, twin))
      story.push({ at: twin.at, ...(twin.term > 0 && { term: twin.term }), commands })
    }
    return story
  })

export const entries = entriesWith(LIMITS.workMax)

/** What is refused at sight has a table of its own. */
function fulfilled(wish: Wish, twin: Twin): Command {
  const wished = wish(twin)
  const problem = wished.op === 'unknownRequest' ? undefined : validateCommand(wished)
  if (problem !== undefined) throw new Error(`${problem.message}: ${JSON.stringify(wished)}`)
  twin.perform(wished)
  return wished
}

function clientsOf({ sessions }: Twin): Twin['sessions'] {
  return sessions.filter(({ use }) => use === 'client')
}

export function among<T>(several: readonly T[], which: number): T | undefined {
  return several[which % Math.max(several.length, 1)]
}

/** As the session that the claim is of. */
export function ofSession(by: Requester, claim: TwinClaim | undefined, twin: Twin): Requester {
  const index = clientsOf(twin).findIndex(({ id }) => id === claim?.session)
  return index < 0 ? by : { ...by, session: index }
}
