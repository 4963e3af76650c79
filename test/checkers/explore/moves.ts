import type { NodeId } from '../../../raft/index.js'
import type { ClusterNode, InFlight, Snapshot } from '../../unit/raft/cluster.js'
import type { SearchBounds } from './searches.js'

/** Something that happens to one node: a command of the scenario files, or the arrival of a packet. */
export type NodeMove = LocalCommand | InFlight | Snapshot

interface LocalCommand {
  readonly verb: string
  readonly to: NodeId
  /** The peer that the command names. */
  readonly from?: NodeId
  readonly argument?: string
}

/** Gives each node the id at its own place in the list. The first item is for NOBODY. */
export type Renaming = readonly NodeId[]

export function renamedMove(move: NodeMove, renaming: Renaming): NodeMove {
  return { ...move, to: renaming[move.to]!, ...(move.from && { from: renaming[move.from]! }) }
}

/** `place` is that of a packet in the network, or among the snapshots. */
export function commandOf(move: NodeMove, place = 0): string {
  if ('verb' in move) return `${move.verb} ${move.to} ${move.from ?? move.argument ?? ''}`.trim()
  return `${'message' in move ? 'receive' : 'install'} ${place}`
}

/** Lists the commands that make sense for a node in this state. The search leaves out those whose budget is used up. */
export function commandsFor(member: ClusterNode, reads: number, bounds: SearchBounds): LocalCommand[] {
  const { id: to, node, pending, committed, disk } = member
  const { role, term, leader } = node!.status()
  const followers = node!.progress()
  const commands: LocalCommand[] = []
  const offer = (verb: string, isPossible: boolean, more = {}): void => {
    if (isPossible) commands.push({ verb, to, ...more })
  }
  offer('tick', bounds.hasClocks || role !== 'follower')
  // Whether a write has stalled depends on the timers, so only searches with clocks start an election during one.
  offer('time_out', !bounds.hasClocks && pending.length === 0 && (term < bounds.terms || role === 'leader'))
  offer('write', pending.length > 0)
  offer('restart', true)
  offer('propose', role === 'leader', { argument: 'a' })
  offer('read', true, { argument: String(reads + 1) })
  offer('compact', committed.length > disk.start.index)
  offer('disconnect', role === 'follower' && leader !== 0, { from: leader })
  for (const argument of bounds.targets) offer('reconfigure', role === 'leader', { argument })
  for (const { id: from, inSnapshot } of followers) {
    offer('transfer', true, { from })
    offer('disconnect', true, { from })
    offer('end_snapshot', inSnapshot, { from })
  }
  return commands
}
