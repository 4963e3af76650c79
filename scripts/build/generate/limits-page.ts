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

/** The other requests have fields of the same names and limits. */
const REQUESTS = ['openSession', 'acquire', 'release', 'acquireAny']

export function limitsPart(): string {
  const fields = Object.entries(COMMAND.variants)
    .filter(([name]) => REQUESTS.includes(name))
    .flatMap(fieldRows)
  const totals = TOTALS.map(([what, max]) => [what, count(max)])
  return `## The cluster

${table(['what', 'at most'], totals)}

## The search for deadlocks

The search for one acquire takes up to ${count(LIMITS.cycleLooksMax)} steps, and even the longest queue of claims that wait nowhere else hides nothing. A deadlock beyond that
is not found, and ends with a wait limit. Long searches share a budget. While it is used up, an acquire that needs one is refused with \`BUSY\`.

## Requests

Texts are counted in bytes of UTF-8, and only data and results may have control characters. A session lasts for up to a day without a renewal, and a
cooldown or a result for up to 31 days.

${table(['request', 'field', 'limit'], fields)}`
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
