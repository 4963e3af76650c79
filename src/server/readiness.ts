import type { Check } from '../protocol/readiness.js'
import type { Replica } from '../replica/replica.js'
import type { Reserves } from '../service/reserves/reserves.js'

export interface CheckedParts {
  readonly replica: Pick<Replica, 'status' | 'appliedIndex'>
  readonly reserves: Pick<Reserves, 'readings'>
  readonly fencedOff: () => string
  /** When the first certificate in the chains of the node expires; 0 without TLS. */
  readonly certificateExpiresMs: number
}

/** Of log entries that are committed and not applied. A busy node is some hundred behind for a moment. */
const LAG_MAX = 10_000

/** Whether this node can serve clients now, check by check. */
export function checksOf({
  replica,
  reserves,
  fencedOff,
  certificateExpiresMs,
}: CheckedParts): readonly Check[] {
  const { leader, commitIndex } = replica.status
  const lag = commitIndex - replica.appliedIndex
  return [
    { name: 'loaded', problem: undefined },
    {
      name: 'leader',
      problem: leader === 0 ? 'this node knows no leader: run "lockkeeper status"' : undefined,
    },
    {
      name: 'caught-up',
      problem: lag > LAG_MAX ? `${lag} log entries are not applied yet: wait` : undefined,
    },
    {
      name: 'not-fenced-off',
      problem: fencedOff() || undefined,
    },
    ...reserves.readings.map(({ resource, freeBytes, reserveBytes }) => ({
      name: resource,
      problem:
        freeBytes < reserveBytes
          ? `${freeBytes} bytes are free, and ${reserveBytes} are the reserve: see "Something is wrong" in docs/operate/troubleshooting.md`
          : undefined,
    })),
    ...(certificateExpiresMs === 0 ? [] : [certificatesCheck(certificateExpiresMs)]),
  ]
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
