/** The tier `soak` runs every file that imports this one again, with the variable SOAK set. */
import { it } from 'node:test'

const IS_SOAK = Boolean(process.env.SOAK)

/** Declares a test that exists only in the tier `soak`. It is not reported as skipped elsewhere. */
export const soakTest = (IS_SOAK ? it : () => undefined) as typeof it

/** Chooses how much a test tries: the number of its rounds, or the rows of its table. */
export function effort<T>(usual: T, inSoak: T): T {
  return IS_SOAK ? inSoak : usual
}
