/** Tables by which nodes hold back, or refuse, what is above the feature level of the cluster. */
import type { Kind, Union } from '../../../src/protocol/schema/kinds.js'
import { kindsIn, type UnionType } from './model.js'

/** Nodes refuse a command that the cluster's feature level does not have, and a tuple that is longer than that level allows. */
export function sizesOf({ name, property, objects }: UnionType): string {
  const sizes = objects.map((object) => `${object.tag!.number}: [${object.sizes.join(', ')}]`)
  const levels = objects.map((object) => `${object.tag!.value}: ${object.sizes.findIndex(Boolean) + 1}`)
  return `/** The feature level that introduced each. */
export const ${name.toUpperCase()}_LEVELS: Readonly<Record<${name}['${property}'], number>> = { ${levels.join(', ')} }

/** How many elements the tuple of each has at most, by feature level from 1; 0: that level does not have it. */
export const ${name.toUpperCase()}_SIZES: Readonly<Record<number, readonly number[]>> = { ${sizes.join(', ')} }`
}

/** Of the messages: nodes do not send those above the cluster's feature level. */
export function levelsOf(unions: readonly Union[]): string {
  const levels = unions.flatMap(({ variants }) =>
    Object.entries(variants).map(([kind, { since = 1 }]) => `${kind}: ${since}`),
  )
  const kinds = unions.map(({ name }) => `${name}['kind']`).join(' | ')
  return `/** The feature level that introduced each. */
export const LEVELS: Readonly<Record<${kinds}, number>> = { ${levels.join(', ')} }`
}

/**
 * Throws if an object within a command gets something at a later level. `COMMAND_SIZES` has the sizes of the command's
 * own tuple only. So newer nodes would perform a command that older ones can't read, and the machines would diverge.
 */
export function refuseNestedAdditions({ variants }: Union): void {
  for (const [command, shape] of Object.entries(variants))
    for (const kind of kindsIn(shape)) refuseAdditions(command, kind, false)
}

/** The fields of an inline object are in the tuple of the object that has it. */
function refuseAdditions(command: string, kind: Kind, isWithinNested: boolean): void {
  if (kind.kind !== 'inline' && 'of' in kind) return refuseAdditions(command, kind.of, isWithinNested)
  const object = kind.kind === 'inline' ? kind.of : kind
  if (!('name' in object)) return
  const isNested = isWithinNested || kind.kind !== 'inline'
  for (const shape of object.kind === 'struct' ? [object] : Object.values(object.variants)) {
    if (isNested && ('later' in shape || 'since' in shape))
      throw new Error(
        `${command}: ${object.name} must stay as it is; add a later field to the command instead`,
      )
    for (const each of kindsIn(shape)) refuseAdditions(command, each, isNested)
  }
}
