import type { Machine } from '../../../src/machine/machine.js'
import type { Claim } from '../../../src/machine/names/queues.js'
import { changeOf } from '../../../src/machine/records/records.js'
import { namesQuery } from './commands.js'

/** In the order of their ids. */
export function membersOf(machine: Machine): { id: number; peer: string; client: string }[] {
  const members = machine.members.all.map(({ id, peer, client }) => ({ id, peer, client }))
  return members.sort((a, b) => a.id - b.id)
}

/** In the order of the nodes' ids. */
export function disksOf(machine: Machine): { node: number; disk: number }[] {
  const disks = [...machine.disks.all].map(([node, disk]) => ({ node, disk }))
  return disks.sort((a, b) => a.node - b.node)
}

/** All there is to see of a machine from outside, and what it will decide by later. */
export function portrait(machine: Machine): object {
  const { nextId, nextToken, dataHeapBytes } = machine.claims
  const byId = [...machine.sessions.values()].sort((a, b) => a.id - b.id)
  const sessions = byId.map(({ id, use, lease, slots, losses }) => [
    machine.session(id),
    use,
    lease,
    [...slots.values()]
      .map(({ number, seq, hash, reply, refusedSeq }) => [number, seq, hash, reply, refusedSeq])
      .sort(),
    losses,
  ])
  const claims = [...machine.claims.values()].sort((a, b) => a.id - b.id)
  const ranks = claims.map(hiddenFieldsOf)
  const tasks = [...machine.sessions.tasks.values()]
    .map(({ held, waiting }) =>
      [held, waiting].map((list) => [...list].map(({ claim }) => claim.id)).join(' | '),
    )
    .sort()
  const { views, more } = machine.names(namesQuery('', '', 100))
  const names = { views: [...views], more }
  const nameAttributes = [...machine.nameAttributes.values()].map(({ id, kind, name, untilAt }) => [
    id,
    kind,
    name,
    untilAt,
  ])
  const { level, digest, revision } = machine
  const nodes = {
    members: membersOf(machine),
    disks: disksOf(machine),
    level,
    revision,
    founding: { id: machine.founding.id, awaitedAfter: machine.founding.awaitedAfter },
  }
  const counters = {
    nextId,
    nextToken,
    dataHeapBytes,
    heldBytes: machine.heldBytes,
    kept: machine.nameAttributes.dataHeapBytes,
    results: [machine.resultQuota.usedBytes, machine.resultQuota.quotaBytes],
    resultLimits: machine.access.resultLimits,
    grantQueue: { ...machine.claims.grantQueue.summary, all: machine.claims.grantQueue.ids },
  }
  const state = {
    sessions,
    ranks,
    tasks,
    names,
    nameAttributes: nameAttributes.sort(),
    interventions: machine.interventions.all,
    schedules: schedulesOf(machine),
    wallClock: [machine.schedules.clock.setting, machine.schedules.clock.term],
  }
  return { ...counters, ...state, ...nodes, due: machine.nextDeadline(), digest }
}

function hiddenFieldsOf({ id, rank, options, keyed, work, hasBegun, offer, isRun }: Claim): unknown[] {
  return [id, rank, options, keyed, work, hasBegun, offer, isRun]
}

function schedulesOf({ schedules }: Machine): unknown[] {
  const idsOf = (offers: Set<Claim>) => [...offers].map(({ id }) => id)
  return [...schedules.values()]
    .sort((a, b) => a.id - b.id)
    .map((each) => [changeOf(each), [...each.offers.values()].map(idsOf).sort()])
}
