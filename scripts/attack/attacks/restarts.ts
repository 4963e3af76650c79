import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ownLocks, runLoad, withKeepers } from '../../bench/load.js'
import type { Attack } from '../attack.js'

const ROUNDS = 5
const LOAD = { workers: 256, warmUpMs: 0, measuredMs: 15_000 }

/** Kills a follower, and the leader as soon as the follower runs again: the next leader depends on it. Returns the time without a leader, in ms. */
async function round(cluster: LocalCluster): Promise<number> {
  const leader = await cluster.settled()
  const follower = cluster.others(leader.id)[0]!
  await follower.kill()
  await follower.restart()
  await leader.kill()
  const killedMs = performance.now()
  await cluster.leader(cluster.others(leader.id))
  const leaderMs = performance.now() - killedMs
  await leader.restart()
  await cluster.settled()
  return leaderMs
}

export const attack: Attack = {
  summary: `${ROUNDS} times, a follower restarts with all of the log to apply, and the leader is killed`,
  leadersKilled: ROUNDS,
  checkpointMiB: 16,
  prepare: async ({ addresses }) => {
    await withKeepers(addresses, 1, (keepers) => runLoad(LOAD, ownLocks(keepers)))
  },
  run: async (cluster) => {
    const rounds = []
    for (let k = 0; k < ROUNDS; k++) rounds.push(await round(cluster))
    const { commitIndex = 0 } = (await cluster.status(1)) ?? {}
    return {
      entries: commitIndex,
      leadersKilled: ROUNDS,
      slowestLeaderMs: Math.round(Math.max(...rounds)),
    }
  },
}
