import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Configuration, RAFT_DEFAULTS, RaftNode } from '../../../../raft/index.js'
import { ClusterStart } from '../../../../src/cluster/membership/cluster-start.js'
import { FeatureLevel } from '../../../../src/cluster/membership/feature-level.js'
import type { Command } from '../../../../src/machine/commands/command.js'
import { Machine } from '../../../../src/machine/machine.js'

const ALONE: Configuration = { voters: [1], outgoing: [], learners: [] }

/** What node 1 proposes if it leads, knows level 8, and these peers have reported their levels. */
function proposed(config: Configuration, levels: readonly [number, number][], isLeader = true): Command[] {
  const machine = new Machine(undefined, 8)
  machine.apply({
    at: 1,
    commands: [{ op: 'foundCluster', foundingId: 5, wallMs: 1, tokensFromClock: false }],
  })
  const start = { index: 0, term: 0, config }
  const loaded = { hardState: { term: 0, vote: 0 }, start, entries: [], appliedIndex: 0 }
  const status = new RaftNode({ ...RAFT_DEFAULTS, id: 1 }, loaded, () => 0).status()
  const commands: Command[] = []
  const featureLevel = new FeatureLevel({
    self: 1,
    replica: { status: { ...status, serving: isLeader }, hasAppliedTerm: true, machine },
    proposals: { proposeOnce: (batch) => void commands.push(...batch) },
    clusterStart: new ClusterStart({ foundingId: 7, wallMs: () => 1, onClockBehind: assert.ifError }),
    levels: () => new Map(levels),
  })
  featureLevel.onNews()
  return commands
}

describe('the feature level of a cluster (fault 18)', () => {
  const config = { voters: [1, 2], outgoing: [], learners: [3] }

  it('is raised by the leader to the lowest that its members know, learners too', () => {
    assert.deepEqual(proposed(ALONE, []), [{ op: 'raiseFeatureLevel', level: 8 }])
    const levels: [number, number][] = [
      [2, 9],
      [3, 7],
      [9, 1],
    ]
    assert.deepEqual(proposed(config, levels), [{ op: 'raiseFeatureLevel', level: 7 }])
    assert.deepEqual(proposed(config, levels, false), [])
  })

  it('rises to exactly 6 while a member is not connected', () => {
    assert.deepEqual(proposed(config, [[2, 8]]), [{ op: 'raiseFeatureLevel', level: 6 }])
    assert.deepEqual(proposed(config, []), [{ op: 'raiseFeatureLevel', level: 6 }])
  })

  it('stays while a connected member knows no more', () => {
    assert.deepEqual(proposed(config, [[3, 1]]), [])
  })
})
