/** Random logs that take whichever names are free, resize a semaphore and administer the cluster, among all other commands. */

import type { EntryCommands } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import fc from '../../support/fast-check.js'
import { acquire, acquireAny, options, resize } from './commands.js'
import { crowdedStep } from './crowded-stories.js'
import { entriesWith, requester, requestOf, rests, type Wish, wish } from './stories.js'

const takes = fc
  .record({
    by: requester,
    names: fc.shuffledSubarray([...'abcdeskgr'], { minLength: 1 }),
    count: fc.integer({ min: 1, max: 5 }),
    owner: fc.constantFrom('', 'p'),
    rests,
  })
  .map(
    ({ by, names, count, owner, rests }): Wish =>
      (twin) => ({ ...acquireAny(0, names, count), ...requestOf(by, twin), ...rests, owner }),
  )

const resizes = fc
  .record({
    by: requester,
    name: fc.constantFrom(...'rrrrak'),
    capacity: fc.constantFrom(undefined, 1, 2, 4, 6),
  })
  .map(
    ({ by, name, capacity }): Wish =>
      (twin) => ({ ...resize(0, name, capacity), ...requestOf(by, twin) }),
  )

/** They have no owner: the model knows no deadlock that a resize causes. `deadlock-freedom.test.ts` has that case. */
const permits = fc
  .record({
    by: requester,
    mode: fc.record({ permits: fc.integer({ min: 1, max: 3 }), capacity: fc.constantFrom(3, 3, 5) }),
    waitMs: fc.constantFrom(undefined, undefined, 0, 100),
    rests,
  })
  .map(
    ({ by, mode, waitMs, rests }): Wish =>
      (twin) =>
        acquire(0, {
          ...requestOf(by, twin),
          names: ['r'],
          mode: { kind: 'permits', ...mode },
          waitMs,
          options: options(rests),
        }),
  )

/** Any request is moved into an operator session, which is opened first. */
const ofOperator = fc.tuple(fc.oneof(resizes, wish), fc.constantFrom(0, 0, 0, 1)).map(
  ([request, slot]): Wish =>
    (twin) => {
      const session = twin.sessions.find(({ use }) => use === 'operator')
      const command = request(twin)
      if (session && 'slot' in command) return { ...command, session: session.id, key: session.key, slot }
      return { op: 'openOperator', key: 7, label: '', principal: DEFAULT_PRINCIPAL }
    },
)

const revocations = fc
  .record({
    selector: fc.constantFrom('name:ann', 'name:bob', 'node:3'),
    shown: fc.constantFrom([], [], ['name:ann']),
    undo: fc.boolean(),
    ifRevision: fc.nat(1),
  })
  .map(
    (fields): Wish =>
      () => ({ op: 'revokeCertificates', ...fields, note: '', by: DEFAULT_PRINCIPAL }),
  )

const administration = fc.oneof(ofOperator, ofOperator, revocations)

const poolStep = fc.record({
  afterMs: fc.constantFrom(0, 0, 1, 50, 300),
  wishes: fc.array(fc.oneof(takes, resizes, permits, permits, administration, wish, wish, wish), {
    maxLength: 9,
  }),
})

export const poolEntriesWith = (workMax: number): fc.Arbitrary<EntryCommands[]> =>
  entriesWith(workMax, fc.array(fc.oneof(poolStep, poolStep, crowdedStep), { minLength: 6, maxLength: 20 }))
