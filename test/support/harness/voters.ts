import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Operator } from '../../../src/client/reading/operator.js'
import { eventually } from './eventually.js'

const HEALED_MS = 60_000

/**
 * Resolves when the cluster has as many members as nodes, including `ids`, all of them connected voters, and no membership
 * change is in progress. Until then a repaired node may have no vote while its previous incarnation still counts as a voter.
 */
export async function areVoters(cluster: LocalCluster, ids: readonly number[] = []): Promise<void> {
  using operator = new Operator(cluster.clientAddresses, cluster.tls)
  await eventually(`there are ${cluster.nodes.length} voters, ${ids} among them`, HEALED_MS, async () => {
    const { members, changing } = await operator.members()
    const voters = members.filter(({ voter, connected }) => voter && connected).map(({ id }) => id)
    const all = voters.length === members.length && members.length === cluster.nodes.length
    return (all && !changing && ids.every((id) => voters.includes(id))) || undefined
  })
}
