/** The tier `soak` runs every file that begins with `// runner: soak` again, with the variable SOAK set. */
import { it } from 'node:test'

const IS_SOAK = Boolean(process.env.SOAK)

/** Declares a test that only the tier `soak` runs. The other tiers count it by the reason for which it is skipped. */
export const soakTest = (IS_SOAK ? it : (title: string) => it(title, { skip: 'left to soak' })) as typeof it

/** Chooses how much a test tries: the number of its rounds. A whole test is left out only with `soakTest`. */
export function effort<T>(usual: T, inSoak: T): T {
  return IS_SOAK ? inSoak : usual
}
