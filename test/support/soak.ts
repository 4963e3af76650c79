/** The tier `soak` runs every file that begins with `// runner: soak` again, with the variable SOAK set. */
import { it } from 'node:test'

const IS_SOAK = Boolean(process.env.SOAK)

/** For the option `skip` of a suite that only the tier `soak` runs. */
export const LEFT_TO_SOAK = !IS_SOAK && 'left to soak'

/** Declares a test that only the tier `soak` runs. The other tiers count it by the reason for which it is skipped. */
export const soakTest = (IS_SOAK ? it : (title: string) => it(title, { skip: LEFT_TO_SOAK })) as typeof it

/** Chooses how much a test tries: the number of its rounds. A whole test is left out only with `soakTest`. */
export function effort<T>(usual: T, inSoak: T): T {
  return IS_SOAK ? inSoak : usual
}
