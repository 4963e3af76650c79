import type { GetStatusResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusedError, UnreachableError } from '../errors.js'
import type { KnownCluster } from '../ports.js'
import { isTransient } from '../refusals.js'

/** @param node its status or its welcome */
export function identityOf({
  clusterId,
  topology,
}: Pick<GetStatusResponse, 'clusterId' | 'topology'>): KnownCluster {
  return { clusterId, foundingId: topology?.foundingId }
}

/** Returns why a learned address must not be used, if it leads to another cluster. What either side does not know proves nothing. */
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

/** The node's message alone would blame the addresses that the user gave. */
export function wrongCluster(expected: KnownCluster, refusal: RefusedError): UnreachableError {
  return new UnreachableError(
    `another cluster answers at this address, which was learned from the cluster '${expected.clusterId}': ${refusal.message}`,
  )
}

/** Resolves with undefined if the node refuses its status for good. Rejects with a problem that another attempt may avoid. */
export function identityIn(
  status: Promise<Pick<GetStatusResponse, 'clusterId' | 'topology'>>,
): Promise<KnownCluster | undefined> {
  return status.then(identityOf, (problem: unknown) => {
    if (problem instanceof RefusedError && !isTransient(problem)) return undefined
    throw problem
  })
}
