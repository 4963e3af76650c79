/** Random logs in which several users share a small quota of results. */
import type { Command, Policy, Principal } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import fc from '../../support/fast-check.js'
import { acquire, options } from './commands.js'
import { among, entriesWith, ofSession, requester, requestOf, type Wish } from './stories.js'
import { isHeld } from './twin-names.js'

const ADMIN: Principal = { name: 'root', roles: ['admin'] }
const USERS: readonly Principal[] = [
  { name: 'ann', roles: ['team'] },
  { name: 'bob', roles: [] },
]
const KEYS = Array.from({ length: 12 }, (_, k) => `k/${k}`)
const pick = fc.nat(1_000)
const result = fc.constantFrom(10, 64, 65, 300, 700).map((length) => 'x'.repeat(length))

const POLICY: Policy = {
  isEnabled: true,
  roles: [
    {
      name: 'team',
      rules: (['acquire', 'force'] as const).map((verb) => ({ effect: 'allow', verb, prefix: 'k/' })),
      quota: DEFAULT_USER_QUOTA,
    },
    { name: 'small', rules: [{ effect: 'deny', verb: 'force', prefix: 'k/11' }], quota: DEFAULT_USER_QUOTA },
  ],
  users: [{ name: 'bob', roles: ['team', 'small'] }],
  tokens: [],
}

/** The sessions that every story begins with are closed, so that these users make all requests. */
const SETUP: readonly Command[] = [
  ...[1, 2, 3, 4].map((id): Command => ({ op: 'endSession', id, by: ADMIN })),
  ...[0, 0, 1].map(
    (user, k): Command => ({
      op: 'openSession',
      key: 201 + k,
      ttlMs: 60_000,
      label: '',
      principal: USERS[user]!,
    }),
  ),
  { op: 'setResultQuota', quotaBytes: 1_500, by: ADMIN },
]

const runs = fc
  .record({
    by: requester,
    name: fc.constantFrom(...KEYS),
    description: fc.constantFrom('', 'order 17'),
    pick,
  })
  .map(
    ({ by, name, description, pick }): Wish =>
      (twin) =>
        acquire(0, {
          ...requestOf(by, twin),
          names: [name],
          waitMs: 100,
          options: options({ fingerprint: '' }),
          work: { run: 1 + pick, ttlMs: 2_000, description, repeatable: false },
        }),
  )

const ends = fc
  .record({ by: requester, pick, result, how: fc.nat(7), dropsResult: fc.nat(7).map((n) => n === 0) })
  .map(
    ({ by, pick, result, how, dropsResult }): Wish =>
      (twin) => {
        const holder = among(twin.claims.filter(isHeld), pick)
        const unknown = among(
          twin.nameAttributes.filter(({ data }) => data === '(unknown)'),
          pick,
        )
        const request = requestOf(how < 6 ? ofSession(by, holder, twin) : by, twin)
        const outcome = { ...request, result, notDone: false, ttlMs: 2_000 }
        const release = {
          op: 'release',
          ...request,
          token: holder?.token ?? 1,
          successor: 0,
          cooldownMs: 0,
        } as const
        if (how === 0) return { ...release, result: undefined }
        if (how === 1) return { ...release, result: { result, resultTtlMs: 2_000 }, dropsResult }
        const name = (how < 6 ? holder?.names[0] : unknown?.name) ?? among(KEYS, pick)!
        if (how === 7) return { op: 'settle', ...outcome, name, note: '', token: 0 }
        const run = (how < 6 ? holder?.work?.run : unknown?.run) || 1
        return {
          op: 'finish',
          ...outcome,
          name,
          run,
          afterSession: 0,
          repeatable: how === 6,
          fingerprint: '',
          dropsResult,
        }
      },
  )

/** Another node sends a request again, and has another opinion about its memory. */
const copies = pick.map(
  (which): Wish =>
    (twin) => {
      const sent = among(
        twin.answers.map(({ command }) => command).filter((command) => command.op === 'finish'),
        which,
      )
      return sent ? { ...sent, dropsResult: !sent.dropsResult } : SETUP.at(-1)!
    },
)

const policies = fc.constantFrom(0, 200, 1_000).map(
  (bytes): Wish =>
    (twin) => ({
      op: 'setAccessPolicy',
      ifRevision: twin.policyRevision,
      policy: POLICY,
      resultLimits:
        bytes === 0
          ? undefined
          : [
              { role: 'team', bytes: 2 * bytes },
              { role: 'small', bytes },
            ],
      by: ADMIN,
    }),
)

const forgets = fc
  .record({
    keys: fc.subarray(KEYS, { minLength: 1, maxLength: 4 }),
    by: fc.constantFrom(ADMIN, ...USERS),
    pick,
  })
  .map(
    ({ pick, ...it }): Wish =>
      (twin) => ({ op: 'forgetResults', ...it, upTo: Math.max(1, twin.ids - (pick % 4)) }),
  )

const wish = fc.oneof(
  { weight: 10, arbitrary: runs },
  { weight: 8, arbitrary: ends },
  { weight: 1, arbitrary: copies },
  { weight: 1, arbitrary: policies },
  { weight: 1, arbitrary: forgets },
)

const steps = fc
  .array(fc.record({ afterMs: fc.constantFrom(0, 1, 50, 300), wishes: fc.array(wish, { maxLength: 8 }) }), {
    minLength: 10,
    maxLength: 30,
  })
  .map((later) => [...SETUP.map((command) => ({ afterMs: 0, wishes: [() => command] })), ...later])

export const resultEntriesWith = (workMax: number): ReturnType<typeof entriesWith> =>
  entriesWith(workMax, steps, [8, 8, 8, 7])
