import fc from '../../support/fast-check.js'
import { acquire, options, SHARED } from './commands.js'

const names = fc.shuffledSubarray([...'abcde'], { minLength: 1, maxLength: 2 })
const target = fc.oneof(
  fc.record({ names }),
  fc.record({ names, mode: fc.constant(SHARED) }),
  fc
    .tuple(fc.constantFrom('pool', 'pool', 'other'), fc.constantFrom(1, 1, 1, 2, 3))
    .map(([name, permits]) => ({
      names: [name],
      mode: { kind: 'permits', permits, capacity: 4 } as const,
    })),
)
const claim = fc.tuple(target, fc.constantFrom('', '', ...'pqrstuv'), fc.constantFrom(0, 0, 0, 0, 1, 2))

/** Acquires of session 1, in slots from 10 on, with which a few owners wait for each other at locks and semaphores. */
export const entangledClaims = fc
  .array(claim, { minLength: 12, maxLength: 30 })
  .map((all) =>
    all.map(([target, owner, priority], k) =>
      acquire(1, { ...target, slot: 10 + k, options: options({ owner, priority }) }),
    ),
  )
