/**
 * Checks the invariants that hold between entries, and throws at the first violation. It visits the whole
 * state, so it is meant for tests, the simulation and offline tools such as `verify`.
 */
import { assert } from '../../../raft/assert.js'
import { UserUsages } from '../access/user-usage.js'
import { isGrantable, useOf } from '../claims/grant-rule.js'
import {
  BYTES,
  claimBytes,
  nameAttributeBytes,
  promisedBytes,
  quotaBytesOf,
  reservationOf,
  scheduleBytes,
  sessionBytes,
  slotBytes,
} from '../held-bytes.js'
import type { Machine } from '../machine.js'
import type { Claim, LinkedClaims, NameAttribute, Queue, QueuePlace } from '../names/queues.js'
import { accountOf, isOver, NEVER, type Session } from '../sessions/sessions.js'
import { checkKeys } from './key-invariants.js'
import { checkSchedules } from './schedule-invariants.js'

export function checkMachine(machine: Machine): void {
  for (const queue of machine.claims.queues.values()) checkQueue(machine, queue)
  for (const claim of machine.claims.values()) checkClaim(machine, claim)
  for (const session of machine.sessions.values()) checkSession(machine, session)
  checkOwnership(machine)
  checkTasks(machine)
  checkWaits(machine)
  checkUsages(machine)
  for (const attribute of machine.nameAttributes.values()) checkNameAttribute(machine, attribute)
  checkDeadlines(machine)
  checkHeldBytes(machine)
  checkResultQuota(machine)
  checkKeys(machine)
  checkSchedules(machine)
}

function checkQueue(machine: Machine, queue: Queue): void {
  const { name, granted, waiting, members } = queue
  assert(!queue.isEmpty, 'an empty queue does not exist', { name })
  const holders = checkList(machine, queue, granted)
  checkHolders(queue, holders)
  const group = members === undefined ? [] : checkList(machine, queue, members)
  assert(
    group.every(({ mode, token }) => mode.kind === 'member' && token !== undefined),
    'the list of members has only claims of the mode member, with tokens',
    { name },
  )
  assert(
    holders.every((claim) => claim.token !== undefined),
    'each holder has a token',
    { name },
  )
  const waiters = checkList(machine, queue, waiting)
  assert(
    waiters.every((claim) => claim.token === undefined),
    'no waiter has a token',
    { name },
  )
  assert(
    waiters.every((claim, i) => i === 0 || isBefore(waiters[i - 1]!, claim)),
    'P3: waiters are ordered by rank, then by arrival',
    { name },
  )
  const uses = new Set([...holders, ...waiters].map((claim) => kindOfUse(machine, claim, queue)))
  assert(uses.size <= 1, 'all claims on a name use it in the same way', { name, uses: [...uses] })
  assert(holders.length === 0 || queue.storedResult === undefined, 'a key with a record has no holder', {
    name,
  })
  assert(!waiters.some(({ hasBegun }) => hasBegun), 'work begins only under a holder', { name })
}

/**
 * Treats all `once` work as one use. An empty fingerprint matches any other, so one queue may mix
 * fingerprints.
 */
function kindOfUse({ rules }: Machine, claim: Claim, queue: Queue): string {
  return rules.recordsWork && claim.options.fingerprint !== undefined ? 'work' : useOf(claim, queue)
}

function isBefore(a: Claim, b: Claim): boolean {
  return a.rank > b.rank || (a.rank === b.rank && a.id < b.id)
}

function checkHolders({ name, permitNumbers, capacity }: Queue, holders: readonly Claim[]): void {
  const alone = holders.some(({ mode }) => mode.kind === 'exclusive')
  assert(!alone || holders.length === 1, 'P1: an exclusive holder is the only holder', {
    name,
    holders: holders.length,
  })
  const taken = holders.flatMap((claim) => claim.permitNumbers ?? [])
  const mode = holders.find((claim) => claim.mode.kind === 'permits')?.mode
  if (mode?.kind !== 'permits') {
    assert(taken.length === 0 && permitNumbers === undefined, 'only semaphores have permit numbers', { name })
    return
  }
  // Holders keep their permits through a resize, so the capacity is checked only if some holder entered after
  // it.
  const max = capacity?.permits ?? mode.capacity
  const later = holders.flatMap((claim) =>
    claim.id > (capacity?.id ?? 0) ? (claim.permitNumbers ?? []) : [],
  )
  assert(later.length === 0 || taken.length <= max, 'P1: no more permits are taken than the semaphore has', {
    name,
    taken: taken.length,
  })
  assert(new Set(taken).size === taken.length, 'P1: each permit number has at most one holder', {
    name,
    taken,
  })
  assert(
    later.every((permitNumber) => permitNumber < max),
    'permit numbers are less than the capacity',
    { name, taken },
  )
  assert(permitNumbers?.taken === taken.length, 'the count of taken permit numbers is right', {
    name,
  })
}

function checkList(machine: Machine, queue: Queue, list: LinkedClaims): Claim[] {
  const claims: Claim[] = []
  let previous: QueuePlace | undefined
  for (let place = list.first; place !== undefined; place = place.next) {
    const { id } = place.claim
    assert(
      place.previous === previous && place.queue === queue,
      'the places of a queue are linked both ways',
      {
        name: queue.name,
        id,
      },
    )
    assert(machine.claims.get(id) === place.claim, 'each place in a queue is of a known claim', {
      name: queue.name,
      id,
    })
    assert(place.claim.places.includes(place), 'a claim knows its places', { name: queue.name, id })
    claims.push(place.claim)
    previous = place
  }
  assert(claims.length === list.count, 'the length of the list is right', {
    name: queue.name,
    count: list.count,
  })
  return claims
}

function checkClaim(machine: Machine, claim: Claim): void {
  const { id, token, waitLimit } = claim
  const { claims, sessions, deadlines } = machine
  assert(id < claims.nextId, 'claim ids are drawn from the counter', { id, next: claims.nextId })
  assert(sessions.get(claim.session) !== undefined, 'the session of each claim exists', { id })
  if (claim.offer !== undefined) return
  const queues = claim.places.map((place) => place.queue)
  assert(
    queues.every((queue, i) => queue.name === claim.names[i]),
    'the places of a claim are in the order of its names',
    { id },
  )
  assert(
    queues.every((queue) => claims.queues.get(queue.name) === queue),
    'the queues of a claim exist',
    { id },
  )
  assert(queues.length === claim.names.length, 'a claim has a place for every name', { id })
  if (token !== undefined) {
    assert(token < claims.nextToken, 'P2: tokens are drawn from the counter', {
      token,
      next: claims.nextToken,
    })
    assert(claims.withToken(token) === claim, 'a holder is found by its token', { id, token })
    assert(waitLimit === undefined, 'no holder has a wait limit', { id })
    return
  }
  assert(isLater(machine, claim) || !isGrantable(claim), 'P4: no waiter could be granted its names now', {
    id,
  })
  assert(waitLimit === undefined || deadlines.has(waitLimit), 'each wait limit is a deadline', { id })
  if (claim.keyed !== undefined) return
  const slot = sessions.get(claim.session)?.slots.get(claim.slot)
  const queuedClaim = slot?.seq === claim.seq && slot.reply.kind === 'queued' ? slot.reply.claim : undefined
  assert(queuedClaim === id, 'P5: the slot of a waiter has the reply queued', { id, slot })
}

/** True if the backlog will handle this claim in a later entry. */
function isLater({ at, claims, sessions }: Machine, { id, session }: Claim): boolean {
  return claims.grantQueue.ids.includes(id) || isOver(sessions.get(session)!, at)
}

function checkTasks({ claims, sessions: { tasks } }: Machine): void {
  let count = 0
  for (const task of tasks.values()) {
    assert(task.held.size + task.waiting.size > 0, 'a task has a claim')
    for (const list of [task.held, task.waiting]) {
      assert([...list].length === list.size, 'the number of claims of a task is right')
      count += list.size
      for (const { claim } of list) {
        const { id, session, options, token, taskPlace } = claim
        const isOwn = tasks.get(session, options.owner) === task && taskPlace?.task === task
        const isInPlace = claims.get(id) === claim && (token === undefined) === (list === task.waiting)
        assert(isOwn && isInPlace, 'a task has its claims, and no others', { id })
      }
    }
  }
  const owned = [...claims.values()].filter(({ options }) => options.owner !== '')
  assert(count === owned.length, 'each claim with an owner belongs to its task', { count })
}

function checkSession(machine: Machine, session: Session): void {
  const { id, expiry } = session
  assert(id < machine.sessions.nextId, 'session ids are drawn from the counter', { id })
  const { sessions, expiries, at } = machine
  const isFound = (sessions.withKey(session.key) === session) === (session.use === 'client')
  assert(isFound || isOver(session, at), 'the session of a client is found by its key, and no other is', {
    id,
  })
  const isScheduled =
    session.ended === '' ? expiries.has(expiry) : sessions.endings.has(expiry) && expiry.at <= at
  assert(isScheduled, 'each session will expire, or is being removed', { id })
  const mayBeSteady = machine.rules.hasSteadySessions && (session.use === 'client' || session.use === 'lease')
  const isEndless = mayBeSteady ? expiry.at === NEVER : session.use === 'key' && session.ttlMs === 0
  const expiryMax = isEndless ? NEVER : at + session.ttlMs
  assert(expiry.at <= expiryMax, 'no session lives longer than its TTL from now', { id })
  const claims = [...session.claims]
  const { placeBySize } = session
  const size = placeBySize !== undefined && sessions.endedBySize.has(placeBySize) ? placeBySize.at : 0
  assert(size === (session.ended === '' ? 0 : claims.length), 'ended sessions are ordered by size', {
    id,
    size,
  })
  assert(session.claims.size === claims.length, 'the number of claims of a session is right', { id })
  const holding = claims.filter(({ token }) => token !== undefined).length
  assert(session.claims.heldCount === holding, 'the number of claims that a session holds is right', {
    id,
    holding,
  })
  for (const [k, claim] of claims.entries()) {
    assert(claim.session === id && machine.claims.get(claim.id) === claim, 'the claims of a session exist', {
      id,
    })
    assert(claim.previous === claims[k - 1], 'the claims of a session are linked both ways', {
      id,
      claim: claim.id,
    })
    assert((claims[k - 1]?.id ?? 0) < claim.id, 'the claims of a session are ordered by id', {
      id,
      claim: claim.id,
    })
  }
  for (const { number: slot, reply } of session.slots.values()) {
    if (reply.kind !== 'queued') continue
    const claim = machine.claims.get(reply.claim)
    assert(
      claim !== undefined && claim.token === undefined,
      'P5: a slot with the reply queued has a waiter',
      {
        id,
        slot,
      },
    )
  }
}

/**
 * Equal counts prove that every claim is in its session, because `checkSession` has shown that each claim of
 * a session exists.
 */
function checkOwnership({ sessions, claims: { size } }: Machine): void {
  let known = 0
  for (const { claims } of sessions.values()) known += claims.size
  assert(known === size, 'each claim is known to its session', { known, size })
}

function checkWaits({ claims }: Machine): void {
  const since = [...claims.values()].flatMap((claim) =>
    claim.token === undefined && claim.offer === undefined ? [claim.since] : [],
  )
  const { count, oldestSince = Number.POSITIVE_INFINITY } = claims.waits
  const oldest = since.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)
  assert(count === since.length, 'each claim that waits is counted', { count, found: since.length })
  assert(
    oldestSince === oldest || (oldestSince <= oldest && oldest < oldestSince + 1_000),
    'the oldest wait is known to the second',
    { oldestSince, oldest },
  )
}

function checkUsages({ sessions, nameAttributes, schedules }: Machine): void {
  const expected = new UserUsages(0)
  for (const { user } of schedules.values()) expected.countAttribute(user, 1)
  for (const each of nameAttributes.values()) {
    if (each.kind === 'cooldown') expected.countAttribute(each.user, 1)
    if (each.kind === 'storedResult')
      expected.countResult(each.user, 1, quotaBytesOf(each.dataHeapBytes, each.description))
  }
  for (const { use, principal, claims, ended } of sessions.values()) {
    const usage = expected.join(accountOf({ use, principal }))
    if (ended !== '') usage.endedSessions++
    for (const claim of claims) {
      usage.names += claim.names.length
      usage.resultBytes += reservationOf(claim)
      if (claim.token === undefined) usage.waiters++
    }
  }
  for (const { user, results, resultBytes } of expected.values()) {
    const usage = sessions.usages.get(user)
    const isCounted = usage?.results === results && usage.resultBytes === resultBytes
    assert(isCounted, 'the results and reservations of a user count as its part of the quota', { user })
  }
  for (const each of nameAttributes.values())
    if ('user' in each) {
      const isCounted = sessions.usages.get(each.user)?.names === expected.get(each.user)!.names
      assert(isCounted, 'what a user has left counts as its names', { user: each.user })
    }
  for (const { use, principal, usage } of sessions.values()) {
    const { names, waiters, sessions: count, endedSessions } = expected.get(accountOf({ use, principal }))!
    const isRight =
      usage.names === names &&
      usage.waiters === waiters &&
      usage.sessions === count &&
      usage.endedSessions === endedSessions
    assert(isRight, 'the usage of a user is that of its sessions, and of what they have left', {
      user: principal.name,
      names,
      waiters,
      count,
    })
  }
}

function checkNameAttribute(machine: Machine, attribute: NameAttribute): void {
  const { id, kind, name, deadline } = attribute
  assert(id < machine.claims.nextId, 'ids of attributes are drawn from the counter', { id })
  assert(machine.claims.queues.get(name)?.[kind] === attribute, 'each attribute belongs to its name', {
    id,
    name,
  })
  assert(
    deadline === undefined ? attribute.untilAt === undefined : machine.deadlines.has(deadline),
    'the end of each attribute is a deadline',
    { id, name },
  )
}

function checkResultQuota({ claims, nameAttributes, resultQuota }: Machine): void {
  let count = 0
  let bytes = 0
  for (const claim of claims.values()) bytes += reservationOf(claim)
  for (const each of nameAttributes.values()) {
    if (each.kind !== 'storedResult') continue
    count++
    bytes += quotaBytesOf(each.dataHeapBytes, each.description)
  }
  const isRight = resultQuota.count === count && resultQuota.usedBytes === bytes
  assert(isRight, 'the quota of results counts each result and each reservation', { count, bytes })
}

function checkHeldBytes({ claims, sessions, nameAttributes, schedules, heldBytes }: Machine): void {
  let promised = 0
  for (const claim of claims.values())
    promised += promisedBytes(claim, sessions.get(claim.session)!.principal.name)
  assert(sessions.promisedBytes === promised, 'the memory promised to claims is the sum of its parts', {
    promised,
  })
  let expected = promised + claims.queues.size * BYTES.queue + claims.grantQueue.heldBytes
  for (const claim of claims.values()) expected += claimBytes(claim)
  for (const session of sessions.values()) {
    expected += sessionBytes(session)
    for (const slot of session.slots.values()) expected += slotBytes(slot)
  }
  for (const each of nameAttributes.values()) expected += nameAttributeBytes(each)
  for (const each of schedules.values()) expected += scheduleBytes(each)
  assert(heldBytes === expected, 'the estimate of the memory is the sum of its parts', {
    heldBytes,
    expected,
  })
}

/**
 * Equal counts prove that there is no stray deadline, because the earlier checks have found all expected
 * ones.
 */
function checkDeadlines(machine: Machine): void {
  let limitedWaits = 0
  for (const claim of machine.claims.values()) if (claim.waitLimit !== undefined) limitedWaits++
  let limitedAttributes = 0
  for (const { deadline } of machine.nameAttributes.values()) if (deadline !== undefined) limitedAttributes++
  const { expiries, deadlines, sessions } = machine
  assert(expiries.size === sessions.openCount, 'only open sessions will expire', {
    size: expiries.size,
    open: sessions.openCount,
  })
  assert(
    deadlines.size === limitedWaits + limitedAttributes,
    'each deadline belongs to a waiter or an attribute',
    {
      size: deadlines.size,
      limitedWaits,
      limitedAttributes,
    },
  )
  const next = machine.nextDeadline()
  const isDone = next === undefined || next > machine.at
  assert(isDone || machine.hasWorkLeft, 'no deadline has passed, unless there is work left', {
    next,
    at: machine.at,
  })
}
