import { setFlagsFromString } from 'node:v8'

/** Bytes of bytecode that a function runs between two decisions whether to optimise it: a fifth of V8's default. */
const INTERRUPT_BUDGET = 25_000

/**
 * Node.js 20 leaves the code that runs once for each batch unoptimised for a long time: a sixth of the time of a new leader was spent
 * in it. Later versions lack this flag.
 */
export function optimiseSooner(): void {
  if (process.versions.node.startsWith('20.')) setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET}`)
}
