import type { Command } from '../../machine/commands/command.js'
import { RefusalError } from '../../protocol/refusal.js'

const RESERVED_SUFFIX = /#(?:running|settled|not-done-\d+|about-\d+-[^#]*)$/

/**
 * Refuses a new claim on a name that the machine would read as part of another key's record: see
 * `src/machine/once/released-keys.ts`. A lock on `job#running` would make the outcome of `job` unknown.
 */
export function reservedNameRefusal(command: Command): RefusalError | undefined {
  for (const name of newNamesOf(command)) {
    const suffix = RESERVED_SUFFIX.exec(name)?.[0]
    if (suffix !== undefined)
      return new RefusalError(
        'INVALID',
        `nothing was granted, because names that end in '${suffix}' are reserved for the records of once; use another name`,
      )
  }
  return undefined
}

const NO_NAMES: readonly string[] = []

function newNamesOf(command: Command): readonly string[] {
  if (command.op === 'acquire' || command.op === 'acquireAny') return command.names
  if (command.op !== 'swap') return NO_NAMES
  return command.steps.filter(({ action, seen }) => action === 'put' && seen === 0).map(({ name }) => name)
}
