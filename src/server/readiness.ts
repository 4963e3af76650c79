import { isVoter } from '../../raft/index.js'
import type { Check } from '../protocol/readiness.js'
import type { Replica } from '../replica/replica.js'
import type { Reserves } from '../service/reserves/reserves.js'

export interface CheckedParts {
  readonly replica: Pick<Replica, 'status' | 'hasAppliedTerm' | 'lag'>
  readonly reserves: Pick<Reserves, 'readings'>
  readonly fencedOff: () => string
  /** What to do if the node waits with an empty data directory. */
  readonly waiting?: string | undefined
  /** When the first certificate in the chains of the node expires; 0 without TLS. */
  readonly certificateExpiresMs: number
}

/**
 * Whether this node serves clients and counts towards the majority now, check by check. A rolling restart stops the next node as
 * soon as all of them pass.
 */
export function checksOf({
  replica,
  reserves,
  fencedOff,
  waiting,
  certificateExpiresMs,
}: CheckedParts): readonly Check[] {
  const { id, leader, config } = replica.status
  return [
    { name: 'loaded', problem: waiting },
    {
      name: 'leader',
      problem: leader === 0 ? 'this node knows no leader: run "lockkeeper status"' : undefined,
    },
    { name: 'caught-up', problem: lagProblem(replica) },
    {
      name: 'voter',
      problem: isVoter(config, id) ? undefined : 'this node has no vote: run "lockkeeper members"',
    },
    { name: 'not-fenced-off', problem: fencedOff() || undefined },
    ...reserves.readings.map(reserveCheck),
    ...(certificateExpiresMs === 0 ? [] : [certificatesCheck(certificateExpiresMs)]),
  ]
}

/** Whether this node has caught up, and has all its reserves. */
export function isFitToLead(
  replica: CheckedParts['replica'],
  { readings }: CheckedParts['reserves'],
): boolean {
  return lagProblem(replica) === undefined && readings.every((each) => each.freeBytes >= each.reserveBytes)
}

function lagProblem({ lag: { entries }, hasAppliedTerm }: CheckedParts['replica']): string | undefined {
  if (entries > 0) return `${entries} committed log entries are not applied yet: wait`
  return hasAppliedTerm ? undefined : 'no log entry of the current leader is applied yet: wait'
}

/** It never fails. All nodes run low together, and clients must still reach them to renew sessions and to release locks. */
function reserveCheck({ resource, freeBytes, reserveBytes }: Reserves['readings'][number]): Check {
  const note = `but low: ${freeBytes} bytes are free, and ${reserveBytes} are the reserve; see "Something is wrong" in docs/operate/troubleshooting.md`
  return { name: resource, problem: undefined, ...(freeBytes < reserveBytes ? { note } : {}) }
}

function certificatesCheck(expiresMs: number): Check {
  const date = new Date(expiresMs).toISOString()
  const problem = `a certificate or its authority expired at ${date}: "lockkeeper certs show" says which`
  return {
    name: 'certificates',
    problem: expiresMs < Date.now() ? problem : undefined,
    note: `until ${date}`,
  }
}
