import { isVoter } from '../../raft/index.js'
import type { Check } from '../protocol/readiness.js'
import type { Replica } from '../replica/replica.js'
import type { Reserves } from '../service/reserves/reserves.js'

export interface CheckedParts {
  readonly replica: Pick<Replica, 'status' | 'hasAppliedTerm' | 'lag'>
  readonly reserves: Pick<Reserves, 'readings'>
  readonly fencedOff: () => string
  /** Advice for the operator, if the node is waiting with an empty data directory. */
  readonly waiting?: string | undefined
  /** The earliest expiry in the node's certificate chains; 0 without TLS. */
  readonly certificateExpiresMs: number
}

/**
 * Returns the readiness checks, which all pass if this node serves clients and counts towards the majority. A
 * rolling restart waits for them before it stops the next node.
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

/** True if this node has caught up, and no resource is below its reserve. */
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

/**
 * This check never fails, because nodes tend to run low together, and clients must still reach them to renew
 * and release.
 */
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
