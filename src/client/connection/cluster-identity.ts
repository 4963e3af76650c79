import type { GetStatusResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusedError, UnreachableError } from '../errors.js'
import type { KnownCluster } from '../ports.js'
import { isTransient } from '../refusals.js'

export function identityOf({
  clusterId,
  topology,
}: Pick<GetStatusResponse, 'clusterId' | 'topology'>): KnownCluster {
  return { clusterId, foundingId: topology?.foundingId }
}

/**
 * Returns an error if a learned address leads to a different cluster than expected. An unknown id counts as a
 * match.
 */
export function otherCluster(
  expected: KnownCluster | undefined,
  found: KnownCluster | undefined,
): UnreachableError | undefined {
  if (expected === undefined || found === undefined) return undefined
  const [ours, theirs] = [expected.foundingId, found.foundingId]
  if (found.clusterId !== expected.clusterId)
    return new UnreachableError(
      `the cluster '${found.clusterId}' answers at this address, which was learned from the cluster '${expected.clusterId}'`,
    )
  if (ours === undefined || theirs === undefined || ours === theirs) return undefined
  return new UnreachableError(
    `another cluster with the id '${found.clusterId}' answers at this learned address (founding id ${theirs}, not ${ours})`,
  )
}

/**
 * Rewords a `WRONG_CLUSTER` refusal from a learned address. The node's own message would blame the user's
 * addresses.
 */
export function wrongCluster(expected: KnownCluster, refusal: RefusedError): UnreachableError {
  return new UnreachableError(
    `another cluster answers at this address, which was learned from the cluster '${expected.clusterId}': ${refusal.message}`,
  )
}

/**
 * Resolves with the cluster that a node's status names, or with undefined after a final refusal. Rejects
 * after a transient failure.
 */
export function identityIn(
  status: Promise<Pick<GetStatusResponse, 'clusterId' | 'topology'>>,
): Promise<KnownCluster | undefined> {
  return status.then(identityOf, (problem: unknown) => {
    if (problem instanceof RefusedError && !isTransient(problem)) return undefined
    throw problem
  })
}
