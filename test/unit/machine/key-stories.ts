/** Random logs in which the adapters of two users contend with native sessions for the same names. */
import type { Command, EntryCommands, KeyStep, RequestId } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { validateCommand } from '../../../src/machine/commands/validate.js'
import fc from '../../support/fast-check.js'
import { allow, named, ROOT } from './guarded-machine.js'
import { compare, openAdapter, put, remove } from './key-commands.js'
import { among, entriesWith, type Wish, wish } from './stories.js'
import type { Twin } from './twin.js'

const pick = fc.nat(1_000)
const user = fc.constantFrom('ann', 'ann', 'ben')
const LEASES = { ann: ['1', '2', '3'], ben: ['4', '1'] } as const

/** The next numbers of the user's adapter session; or the command that opens it. */
function asAdapter(name: string, twin: Twin, make: (numbers: RequestId) => Command): Command {
  const key = name === 'ann' ? 901 : 902
  const adapter = twin.sessions.find(
    (each) => each.use === 'adapter' && each.key === key && !twin.isPast(each),
  )
  if (adapter === undefined) return openAdapter(key, named(name))
  const seq = (twin.answers.find(({ session }) => session === adapter.id)?.seq ?? 0) + 1
  return make({ session: adapter.id, key, slot: 0, seq })
}

const grants = fc.record({ user, pick, ttlMs: fc.constantFrom(200, 1_000, 5_000, 5_000) }).map(
  (it): Wish =>
    (twin) =>
      asAdapter(it.user, twin, (numbers) => {
        const lease = among(LEASES[it.user], it.pick)!
        return { op: 'grantLease', ...numbers, lease, ttlMs: it.ttlMs, label: '' }
      }),
)

const stepShape = fc.record({
  name: fc.constantFrom('a', 'a', 'b', 'b', 'c', 'r', 'r', 's', 'k'),
  pick,
  isQueueKey: fc.boolean(),
  ofExisting: fc.boolean(),
  isStale: fc.nat(7).map((n) => n === 0),
  action: fc.constantFrom('compare', 'remove', 'remove', 'put', 'put', 'succeed'),
  lifetime: fc.constantFrom('lease', 'unchanged', 0, 1, 80, 400, 2_000),
  value: fc.constantFrom(undefined, 'v', 'w'),
})
type StepShape = typeof stepShape extends fc.Arbitrary<infer Shape> ? Shape : never

/** Mostly with the revision that the key has. */
function stepOf(it: StepShape, leases: readonly string[], twin: Twin): KeyStep {
  const lease = among(leases, it.pick)!
  const existing = it.ofExisting
    ? among(
        twin.claims.filter(({ keyed }) => keyed),
        it.pick,
      )
    : undefined
  const id = {
    name: existing?.names[0] ?? it.name,
    key: existing?.keyed?.key ?? (it.isQueueKey ? lease : ''),
  }
  const seen = it.isStale ? it.pick % 4 : twin.modRevisionOf(id.name, id.key)
  if (seen > 0 && it.action === 'compare') return compare(seen, id)
  if (seen > 1 && it.action === 'remove') return remove(seen, id)
  const hasLease = it.lifetime === 'lease' || (id.key !== '' && seen <= 1)
  const ttlMs = typeof it.lifetime === 'number' && id.key === '' ? it.lifetime : undefined
  const lifetime = hasLease ? { lease } : { ttlMs: seen <= 1 ? (ttlMs ?? 300) : ttlMs }
  if (seen <= 1) return put(0, { ...id, ...lifetime })
  return put(seen, {
    ...id,
    ...lifetime,
    value: it.value,
    action: it.action === 'succeed' && id.key === '' ? 'succeed' : 'put',
  })
}

const shapes = fc.oneof(
  { weight: 4, arbitrary: stepShape.map((shape) => [shape]) },
  { weight: 1, arbitrary: fc.array(stepShape, { minLength: 2, maxLength: 4 }) },
)
const swaps = fc.record({ user, shapes }).map(
  (it): Wish =>
    (twin) =>
      asAdapter(it.user, twin, (numbers) => {
        const steps = it.shapes.map((shape) => stepOf(shape, LEASES[it.user], twin))
        const command = { op: 'swap', ...numbers, steps, label: it.user } as const
        return validateCommand(command) === undefined ? command : { ...command, steps: steps.slice(0, 1) }
      }),
)

/** Renewals of any kind of session, or of several at once. */
const renewals = fc
  .record({
    picks: fc.array(pick, { minLength: 1, maxLength: 5 }),
    op: fc.constantFrom('each', 'each', 'keepAlive', 'closeSession', 'endSession'),
  })
  .map(
    ({ picks, op }): Wish =>
      (twin) => {
        const sessions = picks.map((which) => {
          const { id = 1, key = 1 } = among(twin.sessions, which) ?? {}
          return { session: which % 11 === 0 ? id + 3 : id, key }
        })
        if (op === 'each') return { op: 'keepAliveSessions', sessions }
        return op === 'endSession' ? { op, id: sessions[0]!.session, by: ROOT } : { op, ...sessions[0]! }
      },
  )

/** Native sessions have no user, and so no permission while access control is enabled. */
const policies = fc
  .record({ isEnabled: fc.constantFrom(true, false, false), prefix: fc.constantFrom('', 'a') })
  .map(
    ({ isEnabled, prefix }): Wish =>
      (twin) => {
        const rules = {
          ann: [allow('acquire', prefix), allow('read', '')],
          ben: [allow('acquire', ''), allow('force', prefix)],
        }
        const roles = Object.entries(rules).map(([name, each]) => ({
          name,
          rules: each,
          quota: DEFAULT_USER_QUOTA,
        }))
        const users = roles.map(({ name }) => ({ name, roles: [name] }))
        const policy = { isEnabled, roles, users, tokens: [] }
        return { op: 'setAccessPolicy', by: ROOT, ifRevision: twin.policyRevision, policy }
      },
  )

const keyWish = fc.oneof(
  { weight: 20, arbitrary: wish },
  { weight: 20, arbitrary: swaps },
  { weight: 6, arbitrary: grants },
  { weight: 4, arbitrary: renewals },
  { weight: 1, arbitrary: policies },
)
const step = fc.record({
  afterMs: fc.constantFrom(0, 0, 1, 50, 100),
  wishes: fc.array(keyWish, { maxLength: 10 }),
})

export const keyEntriesWith = (workMax: number): fc.Arbitrary<EntryCommands[]> =>
  entriesWith(workMax, fc.array(step, { minLength: 10, maxLength: 40 }))
