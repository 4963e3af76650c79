import { COMMAND } from '../../../src/machine/commands/definitions.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import type { Kind, Shape, Variant } from '../../../src/protocol/schema/kinds.js'
import { type Cells, count, table } from './markdown.js'
import { ownFields } from './model.js'

/** What the cluster as a whole has room for. */
const TOTALS: readonly (readonly [what: string, max: number])[] = [
  ['sessions, with leases and with keys that have no lease', LIMITS.sessionsMax],
  [
    'adapter sessions: one for each node and credential that has written a key in the last ten seconds',
    LIMITS.adapterSessionsMax,
  ],
  ['sessions for interventions', LIMITS.operatorSessionsMax],
  ['claims, held and waiting', LIMITS.claimsMax],
  ['claims of one session', LIMITS.claimsPerSessionMax],
  ['claims on one name', LIMITS.claimsPerNameMax],
  ['cooldowns, suspensions and resized semaphores, together', LIMITS.nameAttributesMax],
  [
    'bytes of the data of claims (two for each character unless the text is Latin-1)',
    LIMITS.dataHeapBytesMax,
  ],
  [
    `bytes of stored results, each at least ${LIMITS.resultBytesMin}, unless \`lockkeeper results --set-quota\` sets another quota`,
    LIMITS.resultQuotaBytesDefault,
  ],
  ['revoked keys and names', LIMITS.revocationsMax],
  ['nodes', LIMITS.membersMax],
]

export function limitsPage(): string {
  const requests = Object.entries(COMMAND.variants).filter(
    ([name, { base }]) =>
      name === 'openSession' || name === 'keepAliveSessions' || base?.name === 'RequestId',
  )
  const fields = requests.flatMap(fieldRows)
  const totals = TOTALS.map(([what, max]) => [what, count(max)])
  const { cycleLooksMin, cycleLooksMax, cycleDebtMax, deadlockLooksPerEntryMax, passingLooks } = LIMITS
  return `# Limits

\`npm run generate\` writes this page from \`src/machine/commands/definitions.ts\`. A request beyond a limit is refused with
\`INVALID\` or \`LIMIT\`, and the message says which limit it is.

## The cluster

${table(['what', 'at most'], totals)}

These are the numbers at which the state machine refuses more, not what a cluster can sustain. [Performance](performance.md#capacity) has
the measured capacity, and [Overload](overload.md) has the limits of a node.

## The search for deadlocks

The search for one acquire takes up to ${count(cycleLooksMax)} steps. One step passes ${1 / passingLooks} claims that wait in no other queue, so even the longest queue of those
hides nothing. A claim that also waits elsewhere takes two steps, and one more for each name. Steps count about twice if the cycle has a
semaphore. A deadlock beyond that is not found, and ends with a wait limit.

Searches of more than ${count(cycleLooksMin)} steps share a budget of ${count(cycleDebtMax)} steps, to which each log entry returns ${count(deadlockLooksPerEntryMax)}. While it is used up, an
acquire that needs such a search is refused with \`BUSY\`, and the client libraries repeat it.

## Requests

The names are those of [lockkeeper.proto](../../src/protocol/lockkeeper/v1/lockkeeper.proto), in camel case. Texts are
counted in bytes of UTF-8. Only data and results may have control characters. \`swap\` and \`grantLease\` are what
the commands of other protocols become; the values of one swap have at most ${count(LIMITS.swapValueBytesMax)} bytes together.

${table(['request', 'field', 'limit'], fields)}
`
}

/** Exported for tests. */
export function fieldRows([request, variant]: readonly [string, Variant]): Cells[] {
  return rowsOf(variant).map(([field, limit], k) => [k === 0 ? request : '', field!, limit!])
}

/** Without fields that can have any number. */
function rowsOf(shape: Shape): Cells[] {
  return ownFields(shape).flatMap(([name, [kind]]) => rowsOfField(name, kind))
}

function rowsOfField(name: string, kind: Kind): Cells[] {
  switch (kind.kind) {
    case 'optional':
      return rowsOfField(name, kind.of).map(([field, limit]) => [field!, `${limit}, or not set`])
    case 'list':
      if (kind.of.kind !== 'struct') return [[`\`${name}\``, limitOf(kind)!]]
      return [[`\`${name}\``, `${kind.min} to ${count(kind.max)}`], ...rowsOf(kind.of)]
    case 'inline':
      return rowsOf(kind.of)
    case 'struct':
      return rowsOf(kind)
    case 'union':
      return Object.values(kind.variants).flatMap(rowsOf)
    default: {
      const limit = limitOf(kind)
      return limit === undefined ? [] : [[`\`${name}\``, limit]]
    }
  }
}

function limitOf(kind: Kind): string | undefined {
  switch (kind.kind) {
    case 'integer':
      return kind.max === Number.MAX_SAFE_INTEGER ? undefined : `${count(kind.min)} to ${count(kind.max)}`
    case 'text':
      return `${kind.bytesMin} to ${count(kind.bytesMax)} bytes`
    case 'list':
      return `${kind.min} to ${kind.max}, each of ${limitOf(kind.of)}`
    default:
      return undefined
  }
}
