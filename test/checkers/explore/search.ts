import { isDeepStrictEqual } from 'node:util'
import { ScenarioRunner } from '../../unit/raft/scenario-runner.js'
import { ClusterSpace } from './cluster-space.js'
import { commandOf, type NodeMove } from './moves.js'
import { electionTicksOf, type SearchBounds } from './searches.js'
import { keyOf, VisitedStates } from './state-table.js'

export interface SearchResult {
  readonly ending: 'complete' | 'cut short' | 'violation'
  readonly states: number
  readonly nodeStates: number
  /** The moves to the last state that was looked at. */
  readonly depth: number
  /** For a violation: a scenario file. */
  readonly story?: string
}

const SUCCESSORS_MAX = 10_000

/** Visits the states breadth first, so the first violation has a shortest story. */
export function search(bounds: SearchBounds, statesMax: number): SearchResult {
  const space = new ClusterSpace(bounds)
  const visited = new VisitedStates(space.width, statesMax + SUCCESSORS_MAX)
  let at = 0
  const figures = () => ({
    states: visited.count,
    nodeStates: space.nodes.states.size,
    depth: visited.pathTo(at).length,
  })
  const visit = (next: Int32Array): void => {
    if (visited.add(space.representative(next), at)) space.checkDurability(next)
  }
  try {
    for (visit(space.start([])); visited.count <= statesMax; at++) {
      space.successors(visited.at(at), visit)
      if (at + 1 === visited.count) return { ending: 'complete', ...figures() }
    }
    return { ending: 'cut short', ...figures() }
  } catch (error) {
    const story = storyOf(space, visited.pathTo(at))
    if (story === undefined) throw error
    return { ending: 'violation', ...figures(), story }
  }
}

/** Finds the moves along a path of representatives, with the same ids throughout, and the move that then breaks a rule. */
function storyOf(space: ClusterSpace, path: readonly Int32Array[]): string | undefined {
  const moves: number[] = []
  space.move = 0
  try {
    let state = space.start(moves)
    for (const wanted of path) {
      let found: [number, Int32Array] | undefined
      space.successors(state, (next) => {
        if (isDeepStrictEqual(space.representative(next), wanted)) found ??= [space.move, next.slice()]
      })
      if (found === undefined) return undefined
      moves.push(found[0])
      state = found[1]
    }
    space.successors(state, (next) => space.checkDurability(next))
    return undefined
  } catch (error) {
    if (space.move !== 0) moves.push(space.move)
    const lines = replay(
      space.bounds,
      moves.map((number) => space.nodes.moves.at(number).move),
    )
    return [`This story breaks a rule: ${(error as Error).message}`, '', ...lines, ''].join('\n')
  }
}

/** Plays the moves on a whole cluster, which shares no state with the search. */
function replay(bounds: SearchBounds, moves: readonly NodeMove[]): string[] {
  const runner = new ScenarioRunner()
  const lines: string[] = []
  const perform = (command: string): void => {
    lines.push(`> ${command}`)
    lines.push(...runner.perform(command))
  }
  try {
    perform(`nodes_of_a_search ${bounds.ids} ${bounds.voters} ${electionTicksOf(bounds)}`)
    if (bounds.pendingWrites > 0) for (const id of bounds.ids) perform(`stall ${id}`)
    for (const move of moves) {
      const packets = 'message' in move ? runner.cluster.network : runner.cluster.snapshots
      perform(
        commandOf(
          move,
          packets.findLastIndex((packet) => keyOf(packet) === keyOf(move)),
        ),
      )
    }
    perform('logs')
  } catch (error) {
    lines.push(`# ${String(error).split('\n')[0]}`)
  }
  return lines
}
