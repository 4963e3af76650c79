import { assert } from '../../../raft/assert.js'
import { SEEN } from '../keys/steps.js'
import type { Machine } from '../machine.js'
import { type Claim, claimsFrom, type Queue } from '../names/queues.js'
import { isOver, type Session } from '../sessions/sessions.js'

export function checkKeys(machine: Machine): void {
  const { claims, sessions, rules, revision } = machine
  assert(
    !rules.tokensAreRevisions || claims.nextToken <= revision + 1,
    'P2: the next revision is greater than all tokens',
    {
      nextToken: claims.nextToken,
      revision,
    },
  )
  for (const claim of claims.values()) checkKey(machine, claim)
  for (const session of sessions.values()) checkUse(machine, session)
  let count = 0
  for (const queue of claims.queues.values()) count += checkQueueKeys(machine, queue)
  assert(count === claims.queueKeys.size, 'only queue keys are in their index', { count })
}

function checkKey({ sessions, revision }: Machine, { id, keyed, session, names, mode, token }: Claim): void {
  const { use } = sessions.get(session)!
  const mayHaveKeys = use === 'lease' || use === 'key'
  assert(use !== 'adapter' && mayHaveKeys === (keyed !== undefined), 'each claim has a session of its kind', {
    id,
    use,
  })
  if (keyed === undefined) return
  const { key, createRevision, modRevision } = keyed
  assert(names.length === 1 && mode.kind === 'exclusive', 'a key is an exclusive claim on one name', { id })
  assert(key === '' ? token !== undefined : use === 'lease', 'only a queue key waits, and it has a lease', {
    id,
  })
  const isInOrder = SEEN.taken < createRevision && createRevision <= modRevision && modRevision <= revision
  assert(isInOrder && createRevision <= (token ?? revision), 'the revisions of a key are in order', {
    id,
    keyed,
  })
}

function checkUse({ sessions, at }: Machine, session: Session): void {
  const { id, use, lease, claims, ended } = session
  assert((use === 'lease') === (lease !== ''), 'only a lease has a lease id', { id })
  if (use === 'lease')
    assert(isOver(session, at) || sessions.withLease(lease) === session, 'a lease is found by its id', { id })
  if (use === 'key')
    assert(claims.size === 1 || (claims.size === 0 && ended !== ''), 'the session of a key ends with it', {
      id,
    })
}

function checkQueueKeys({ claims }: Machine, { name, granted, waiting, keys }: Queue): number {
  const inQueue = [...claimsFrom(granted.first), ...claimsFrom(waiting.first)].filter(
    ({ keyed }) => keyed !== undefined && keyed.key !== '',
  )
  const listed = [...(keys ?? [])]
  assert(listed.length === inQueue.length, 'a name lists all its queue keys', { name })
  listed.forEach((claim, k) => {
    const { key, createRevision } = claim.keyed!
    const isInOrder = claim === inQueue[k] && (listed[k - 1]?.keyed?.createRevision ?? 0) < createRevision
    assert(isInOrder, 'P3: queue keys are granted in the order of their create revisions', { name, key })
    assert(claims.queueKeys.get(name, key) === claim, 'each queue key is found by its key', { name, key })
  })
  return listed.length
}
