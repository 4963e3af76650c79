/** The full run sets the variable FULL. A whole file that the gate leaves out begins with `// runner: full-only`. */
import { it } from 'node:test'

const IS_FULL = Boolean(process.env.FULL)

/** For the option `skip` of a suite that the gate leaves out. The runner counts it by this reason. */
export const LEFT_TO_FULL_RUN = !IS_FULL && 'left to the full run'

/** Declares a test that the gate leaves out. */
export const fullTest = (IS_FULL ? it : (title: string) => it(title, { skip: LEFT_TO_FULL_RUN })) as typeof it

/** Chooses how much a test tries: the number of its rounds. A whole test is left out only with `fullTest`. */
export function effort<T>(usual: T, inFullRun: T): T {
  return IS_FULL ? inFullRun : usual
}
