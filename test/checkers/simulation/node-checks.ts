import {
  type Configuration,
  checkLog,
  type Entry,
  isVoter,
  type LogIndex,
  type NodeId,
  type NodeView,
  type Output,
  SafetyChecker,
} from '../../../raft/index.js'
import type { EntryCommands } from '../../../src/machine/commands/command.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import type { ReadonlyMachine } from '../../../src/machine/readonly-machine.js'
import type { RenewalAnswer } from '../../../src/replica/renewals/steady-sessions.js'
import { checkConsistency } from '../../../src/storage/node-disk/consistency-check.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import { hostOf } from '../../../src/testing/simulated/peer-link.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'
import type { DiskCopy } from './disk-loss.js'
import type { History } from './history.js'
import type { MachineChecks } from './machine-checks.js'
import type { LoggedError, NodeObserver, SimulatedNode } from './node.js'
import { QuorumChecks } from './quorum-checks.js'
import type { Site, Stamp } from './site.js'

export interface NodeChecksParts {
  readonly sites: ReadonlyMap<NodeId, Site>
  readonly founders: readonly NodeId[]
  readonly history: History
  readonly clients: ClientNetwork
  readonly machines: MachineChecks
  readonly onApplied: (index: number, entry: EntryCommands, applied: EntryResult) => void
  readonly onHeard: (term: number, sessions: readonly number[]) => RenewalAnswer
  readonly onFatal: (node: NodeId, error: unknown) => void
}

/** Observes all nodes of a cluster, and reports what no node may do. */
export class NodeChecks implements NodeObserver {
  readonly #parts: NodeChecksParts
  readonly #raft = new SafetyChecker()
  readonly #quorums: QuorumChecks
  /** The entry that registers the disk of each node. */
  readonly #registered = new Map<NodeId, LogIndex>()
  /** By index, from the newest leader that added an entry there. */
  readonly #stamps = new Map<number, Stamp>()
  /** The newest term in which a leader has served. */
  #termServed = 0
  readonly #awaitingChange: ((leader: NodeId) => void)[] = []
  readonly #awaitingRenewal: ((leader: NodeId) => void)[] = []
  readonly counts = {
    elections: 0,
    /** Snapshots that replaced a log. */
    installedSnapshots: 0,
    /** Those of learners. */
    learnerSnapshots: 0,
    /** Clients that left a stopping leader by themselves. */
    drainedClients: 0,
    /** How often a node was seen to refuse requests because of low resources. */
    shortages: 0,
  }

  constructor(parts: NodeChecksParts) {
    this.#parts = parts
    const { sites, founders, history } = parts
    const diskOf = (id: NodeId): DiskCopy => {
      const { loss, disk } = sites.get(id)!
      return loss?.before ?? disk
    }
    this.#quorums = new QuorumChecks(founders, diskOf, (id) => sites.get(id)!.loss !== undefined, history)
  }

  stepped(view: NodeView, output: Output): void {
    this.#raft.observe(view, output)
    this.#quorums.stepped(view, output)
    if (view.role !== 'leader' || output.write === undefined) return
    const process = this.#parts.sites.get(view.id)?.process
    if (process === undefined) return
    for (const { index, term } of output.write.entries)
      this.#stamps.set(index, { term, awakeMs: process.awakeMs, stops: process.stops })
    if (output.write.entries.some(({ config }) => config !== undefined))
      this.#awaitingChange.shift()?.(view.id)
  }

  /** Calls back once, when a leader has added a change of the members to its log, and has not sent it to anybody yet. */
  whenChanging(action: (leader: NodeId) => void): void {
    this.#awaitingChange.push(action)
  }

  /** Calls back once, when a leader has got a renewal, and is about to begin a round for it. */
  whenRenewing(action: (leader: NodeId) => void): void {
    this.#awaitingRenewal.push(action)
  }

  heard(leader: NodeId, term: number, sessions: readonly number[]): RenewalAnswer {
    this.#awaitingRenewal.shift()?.(leader)
    return this.#parts.onHeard(term, sessions)
  }

  /** For a committed entry: the state of its leader when the entry was written. */
  stampOf(index: number): Stamp | undefined {
    const stamp = this.#stamps.get(index)
    return stamp?.term === this.#raft.committed[index - 1]?.term ? stamp : undefined
  }

  /** The newest committed configuration, and then those that may still be committed. */
  get configurations(): Configuration[] {
    const { founders, sites } = this.#parts
    const { committed } = this.#raft
    const newest = committed.findLast(({ config }) => config !== undefined)?.config
    const isOpen = ({ index, term }: Entry): boolean =>
      index > committed.length && term >= (committed.at(-1)?.term ?? 0)
    const open = [...sites.values()].flatMap(({ node, disk }) => {
      const view = node?.view()
      const unsaved = node && view?.entryAt(node.replica.status.configIndex)
      return [...disk.entries, ...(unsaved ? [unsaved] : [])]
        .filter(isOpen)
        .flatMap(({ config }) => config ?? [])
    })
    return [newest ?? { voters: founders, outgoing: [], learners: [] }, ...open]
  }

  /** The committed entry that registers the disk of a node. */
  registrationOf(node: NodeId): Entry | undefined {
    return this.#raft.committed[(this.#registered.get(node) ?? 0) - 1]
  }

  applied(
    node: NodeId,
    index: LogIndex,
    entry: EntryCommands,
    applied: EntryResult,
    machine: ReadonlyMachine,
  ): void {
    for (const command of entry.commands)
      if (command.op === 'registerDisk') this.#registered.set(command.node, index)
    this.#parts.onApplied(index, entry, applied)
    this.#parts.machines.applied(node, index, entry, machine)
  }

  restored(node: NodeId, index: LogIndex, machine: ReadonlyMachine): void {
    const installing = this.#parts.sites.get(node)!.node
    if (installing !== undefined) this.#checkInstallation(installing, index)
    this.#parts.history.note(hostOf(node), `restored from a checkpoint of ${index}`)
    this.#parts.machines.restored(node, index, machine)
  }

  /** Called before Raft knows of it: its log is still the old one. */
  #checkInstallation(node: SimulatedNode, index: LogIndex): void {
    const { history, clients } = this.#parts
    const { id } = node
    const view = node.view()
    this.counts.installedSnapshots++
    if (!isVoter(view.config, id)) this.counts.learnerSnapshots++
    const attached = clients.attachedTo(hostOf(id))
    if (attached > 0)
      history.broken('P4 no lost wakeup: clients wait for events that their node has skipped', {
        node: id,
        attached,
      })
    const own = view.entryAt(index)
    if (own !== undefined && own.term === this.#raft.committed[index - 1]?.term)
      history.broken('P8 durability: a snapshot removes what this node has acknowledged', {
        node: id,
        index,
        view,
      })
  }

  /** In a simulation, operators have nothing to look into, except for lost disks. */
  logged(node: NodeId, { msg, reports, reason = '' }: LoggedError): void {
    const { history, sites } = this.#parts
    const { loss } = sites.get(node)!
    if (reports === undefined) history.broken('invariant: a node logs an error', { node, msg, reason })
    else if (loss === undefined)
      history.broken('P10 availability: a healthy disk is reported as lost', { node, reason })
    else loss.isReported = true
    history.note(hostOf(node), `logs: ${msg} (${reason})`)
  }

  leads(node: NodeId, term: number, leader: NodeId): void {
    if (leader !== node || term <= this.#termServed) return
    this.#termServed = term
    this.counts.elections++
    this.#parts.history.note(hostOf(node), `serves term ${term}`)
  }

  drained(node: NodeId, clients: number): void {
    this.counts.drainedClients += clients
    this.#parts.history.note(hostOf(node), `${clients} clients have left by themselves`)
  }

  fatal(node: NodeId, error: unknown): void {
    this.#parts.onFatal(node, error)
  }

  /** Checks everything on every node: too slow for every step. */
  checkInvariants(): void {
    for (const { node, disk } of this.#parts.sites.values()) {
      if (node === undefined) continue
      if (node.shortage !== undefined) this.counts.shortages++
      try {
        const { appliedIndex } = node.replica
        const machine = wholeMachine(node.replica.machine)
        checkMachine(machine)
        checkLog(node.view())
        checkConsistency({ start: disk.start, entries: disk.entries, checkpoint: disk.checkpoint?.start })
        if (disk.checkpoint !== undefined)
          this.#parts.machines.leadsTo(node.id, disk.checkpoint, appliedIndex, machine)
      } catch (error) {
        this.fatal(node.id, error)
      }
    }
  }
}
