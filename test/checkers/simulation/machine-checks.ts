import type { LogIndex, NodeId } from '../../../raft/index.js'
import type { EntryCommands } from '../../../src/machine/commands/command.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import { Machine } from '../../../src/machine/machine.js'
import type { Claim, LinkedClaims } from '../../../src/machine/names/queues.js'
import type { ReadonlyMachine } from '../../../src/machine/readonly-machine.js'
import { changeOf } from '../../../src/machine/records/records.js'
import { MachineRestorer } from '../../../src/replica/record-codec.js'
import { type MemoryCheckpoint, recordsOf } from '../../../src/testing/simulated/memory-records.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'
import type { History } from './history.js'
import type { SimulatedNode } from './node.js'

/** Compares the machines of all nodes. After the same entry they must be equal. */
export class MachineChecks {
  readonly #history: History
  /** The content of each entry, and the digest of the first machine that applied it. */
  readonly #entries = new Map<LogIndex, { readonly entry: EntryCommands; readonly digest: number }>()
  readonly #firstDigest: number

  /** `firstAt`: see `Scenario`. */
  constructor(history: History, firstAt = 0) {
    this.#history = history
    const first = new Machine()
    if (firstAt > 0) first.apply({ at: firstAt, commands: [] })
    this.#firstDigest = first.digest
  }

  applied(node: NodeId, index: LogIndex, entry: EntryCommands, { digest }: ReadonlyMachine): void {
    const known = this.#entries.get(index)
    if (known === undefined) this.#entries.set(index, { entry, digest })
    else if (known.digest !== digest)
      this.#history.broken('state machine safety: digests differ', { node, index, digest, known })
  }

  /** A machine was built from a checkpoint of `index`. */
  restored(node: NodeId, index: LogIndex, machine: ReadonlyMachine): void {
    const expected = this.#digestAt(index)
    const { digest } = machine
    if (digest !== expected)
      this.#history.broken('P8 durability: a checkpoint is not of its place in the log', {
        node,
        index,
        digest,
        expected,
      })
  }

  /** The checkpoint on a node's disk, and the log after it, must lead to the machine that the node has at `index`. */
  leadsTo(node: NodeId, checkpoint: MemoryCheckpoint, index: LogIndex, machine: Machine): void {
    const { start } = checkpoint
    const restorer = new MachineRestorer(undefined, machine.workMax)
    restorer.take(recordsOf(checkpoint))
    const twin = restorer.finish()
    checkMachine(twin)
    this.restored(node, start.index, twin)
    for (let next = start.index + 1; next <= index; next++) {
      const entry = this.#entries.get(next)?.entry
      if (entry !== undefined) twin.apply(entry)
    }
    const [expected, found] = [describeMachine(machine), describeMachine(twin)]
    if (found !== expected)
      this.#history.broken('P8 durability: a checkpoint and the log after it are not the machine', {
        node,
        start,
        index,
        expected,
        found,
      })
  }

  /** Raft's own entries leave the machine unchanged. */
  #digestAt(index: LogIndex): number {
    for (let at = index; at > 0; at--) {
      const entry = this.#entries.get(at)
      if (entry !== undefined) return entry.digest
    }
    return this.#firstDigest
  }
}

/**
 * Everything that determines its behaviour, in a canonical order.
 * @param isTimeless leaves out what the first entry of a new leader changes, which only sets the wall clock
 */
export function describeMachine(machine: Machine, isTimeless = false): string {
  const { at, digest, level, revision, sessions, claims, nameAttributes, interventions, access } = machine
  const openSessions = [...sessions.values()]
  const slots = openSessions.flatMap((session) => [...session.slots.values()])
  const things = [
    ...openSessions,
    ...slots,
    ...claims.values(),
    ...nameAttributes.values(),
    ...machine.schedules.values(),
  ]
  const records = things.map((thing) => JSON.stringify(changeOf(thing))).sort()
  const lines = [...claims.queues.values()]
    .map(({ name, granted, waiting, members }) =>
      JSON.stringify([name, idsOf(granted), idsOf(waiting), members === undefined ? [] : idsOf(members)]),
    )
    .sort()
  const counters = [
    isTimeless ? [] : [at, digest, machine.schedules.clock.setting],
    level,
    revision,
    sessions.nextId,
    claims.nextId,
    claims.nextToken,
  ]
  return JSON.stringify([counters, records, lines, interventions.all, access.revision, access.policy])
}

function idsOf(line: LinkedClaims): Claim['id'][] {
  const ids: Claim['id'][] = []
  for (let place = line.first; place !== undefined; place = place.next) ids.push(place.claim.id)
  return ids
}

export function checkSameStates(nodes: readonly SimulatedNode[], history: History): void {
  const states = nodes.map(({ replica }) => describeMachine(wholeMachine(replica.machine)))
  if (new Set(states).size > 1) history.broken('state machine safety: final states differ', { states })
}
