import { pino } from 'pino'
import type { LogIndex, NodeId, NodeView, Output, RaftNode } from '../../../raft/index.js'
import type { MembershipService } from '../../../src/cluster/membership/membership.js'
import type { Command, EntryCommands } from '../../../src/machine/commands/command.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import type { ReadonlyMachine } from '../../../src/machine/readonly-machine.js'
import type { Logger } from '../../../src/platform/log/logger.js'
import type { AppliedEntry } from '../../../src/replica/applier.js'
import { decodeCommands } from '../../../src/replica/payload.js'
import type { RenewalAnswer } from '../../../src/replica/renewals/steady-sessions.js'
import type { Replica } from '../../../src/replica/replica.js'
import type { Node } from '../../../src/server/node.js'
import { createSimulatedNode, type NodeEnvironment } from '../../../src/testing/simulated/create-node.js'
import { hostOf } from '../../../src/testing/simulated/peer-link.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import { observeReplica } from '../../support/suites/observed-replica.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'
import type { Upgrade } from './upgrade.js'

/** Observes the parts of a node. */
export interface NodeObserver {
  stepped(view: NodeView, output: Output): void
  applied(
    node: NodeId,
    index: LogIndex,
    entry: EntryCommands,
    applied: EntryResult,
    machine: ReadonlyMachine,
  ): void
  /** This machine is built from a checkpoint of `index`: of the node's own, or of a peer's, after all parts have been notified. */
  restored(node: NodeId, index: LogIndex, machine: ReadonlyMachine): void
  leads(node: NodeId, term: number, leader: NodeId): void
  /** A leader has got these renewals, which need no entry. */
  heard(leader: NodeId, term: number, sessions: readonly number[]): RenewalAnswer
  /** A stopping leader has transferred its leadership, and these clients have moved to other nodes by themselves. */
  drained(node: NodeId, clients: number): void
  /** The node has logged an error for its operator. */
  logged(node: NodeId, error: LoggedError): void
  fatal(node: NodeId, error: unknown): void
}

/** A line of the log, with some of its fields. */
export interface LoggedError {
  readonly msg: string
  /** How many peers have reported that the node has lost acknowledged data. */
  readonly reports?: number
  readonly reason?: string
}

export interface SimulatedNodeParts extends Omit<NodeEnvironment, 'logger' | 'onFatal'> {
  readonly observer: NodeObserver
  readonly upgrade: Upgrade
  /** See `Scenario`. */
  readonly firstAt: number
}

const UNUSED_NUMBER = 999

/** A node of the product in a simulated process. */
export class SimulatedNode {
  readonly #node: Node

  constructor(
    readonly id: NodeId,
    readonly process: Process,
    node: Node,
  ) {
    this.#node = node
  }

  get replica(): Replica {
    return this.#node.parts.replica
  }

  get membership(): MembershipService {
    return this.#node.parts.membership
  }

  /** Why it refuses requests that add to the state; undefined if it does not. */
  get shortage(): string | undefined {
    return this.#node.parts.reserves.shortage
  }

  /** The durable index that each peer has reported. */
  get durableIndexes(): ReadonlyMap<NodeId, LogIndex> {
    return this.#node.parts.durableIndexGossip.byPeer
  }

  get isFencedOff(): boolean {
    return this.#node.parts.fencing.isFencedOff
  }

  /** To be called when the node is fenced off and the others have a leader. */
  othersLead(): void {
    this.#node.parts.fencing.othersLead()
  }

  /** Proposes a command that changes nothing, and calls back if it is applied. */
  writeIfLeading(onReply: () => void): void {
    const { replica, proposals } = this.#node.parts
    if (replica.status.serving && this.process.awake)
      proposals.proposeAsLeader({ op: 'forgetMember', node: UNUSED_NUMBER }, { onReply, isGone: false })
  }

  ignorePriorities(): void {
    this.#node.parts.preferredLeader.stop()
  }

  view(): NodeView {
    return this.#node.parts.raft.view()
  }

  stop(): Promise<void> {
    return this.#node.stop()
  }
}

export async function startNode(parts: SimulatedNodeParts): Promise<SimulatedNode> {
  const { self, process, observer } = parts
  const node = await createSimulatedNode({
    ...parts,
    logger: loggerOf(self, observer),
    onFatal: (error) => observer.fatal(self, error),
  })
  const { raft, replica } = node.parts
  // Every machine that has applied nothing gets the same time, from which the first leader continues.
  if (replica.machine.at < parts.firstAt)
    wholeMachine(replica.machine).apply({ at: parts.firstAt, commands: [] })
  observeRaft(raft, observer)
  const continueUpgrade = parts.upgrade.holdBack(node, process.clock)
  observeReplica(replica, (ofNode) => ({
    ...ofNode,
    // Before any client gets its reply.
    onApplied: (applied) => {
      const term = wholeMachine(replica.machine).schedules.clock.entryTerm
      const entry = { at: replica.machine.at, term, commands: commandsOf(applied, replica.machine.level) }
      observer.applied(self, applied.index, entry, asOfMachine(applied), replica.machine)
      ofNode.onApplied(applied)
      continueUpgrade()
    },
    onStatus: (status) => {
      observer.leads(self, status.term, status.serving ? self : 0)
      ofNode.onStatus(status)
    },
    // After clients have been sent away.
    onRestored: () => {
      ofNode.onRestored()
      observer.restored(self, replica.appliedIndex, replica.machine)
    },
  }))
  observer.restored(self, replica.appliedIndex, replica.machine)
  observeDrain(node, parts)
  observeRenewals(node, parts)
  await node.start()
  return new SimulatedNode(self, process, node)
}

function loggerOf(self: NodeId, observer: NodeObserver): Logger {
  const write = (line: string): void => {
    const entry = JSON.parse(line) as LoggedError & { readonly level: number }
    if (entry.level === pino.levels.values.error) observer.logged(self, entry)
  }
  return pino({ level: 'error', base: null, timestamp: false }, { write })
}

function observeRaft(raft: RaftNode, observer: NodeObserver): void {
  const step = raft.step.bind(raft)
  // The checks need the list of committed entries, which the replica does not ask for.
  raft.step = (inputs) => {
    const output = step(inputs)
    observer.stepped(raft.view(), output)
    return output
  }
}

function observeRenewals(
  { parts: { steadySessions, replica } }: Node,
  { self, observer }: SimulatedNodeParts,
): void {
  const renew = steadySessions.renew.bind(steadySessions)
  steadySessions.renew = (sessions, answer) => {
    const observe = replica.status.serving ? observer.heard(self, replica.status.term, sessions) : undefined
    renew(sessions, (index, refused) => {
      observe?.(index, refused)
      answer(index, refused)
    })
  }
}

function observeDrain(
  { parts: { servedClients } }: Node,
  { self, clients, observer }: SimulatedNodeParts,
): void {
  const drained = servedClients.untilDrained.bind(servedClients)
  servedClients.untilDrained = async (withinMs) => {
    const before = clients.attachedTo(hostOf(self))
    await drained(withinMs)
    observer.drained(self, before - clients.attachedTo(hostOf(self)))
  }
}

function commandsOf({ batches }: AppliedEntry, level: number): Command[] {
  const commands: Command[] = []
  for (const { batch } of batches) decodeCommands(batch.commands, batch.count, commands, level)
  return commands
}

function asOfMachine({ batches, events, changes }: AppliedEntry): EntryResult {
  const replies = batches.flatMap(({ replies }) => replies)
  return { replies, events, changes }
}
