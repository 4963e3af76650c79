import type { Struct, Union } from '../../../src/protocol/schema/kinds.js'
import { checkObject, checkUnion } from './checking.js'
import { declareObject, declareUnion } from './declarations.js'
import { defaultsIn } from './defaults.js'
import {
  type Elsewhere,
  isIn,
  isUnion,
  type NamedType,
  type ObjectType,
  typesIn,
  type UnionType,
} from './model.js'
import { type Limits, readObject, readUnion } from './reading.js'
import { writeObject, writeUnion } from './writing.js'

/** All that is generated for these types, without imports, and not formatted. */
export function codeOf(roots: readonly (Struct | Union)[], limits: Limits, elsewhere: Elsewhere): string {
  const types = typesIn(roots, elsewhere)
  const objects = types.flatMap((type) => (isUnion(type) ? type.objects : [type]))
  /** Only bases of others, or parts of their tuples. */
  const parts = new Set(
    objects.flatMap(({ base, inlines }) => [base, ...inlines.map(({ type }) => type.name)]),
  )
  const functionsFor = (
    all: readonly NamedType[],
    ofUnion: (type: UnionType) => string,
    ofObject: (type: ObjectType) => string,
  ): string[] => all.map((type) => (isUnion(type) ? ofUnion(type) : ofObject(type)))
  const whole = types.filter(({ name }) => !parts.has(name))
  return [
    ...functionsFor(
      types.filter(({ name }) => !isIn(elsewhere.declared, name)),
      declareUnion,
      declareObject,
    ),
    ...defaultsIn(types, objects),
    ...functionsFor(whole, writeUnion, writeObject),
    ...functionsFor(
      whole,
      (type) => readUnion(type, limits),
      (type) => readObject(type, limits),
    ),
    ...(limits === 'checked after reading' ? functionsFor(types, checkUnion, checkObject) : []),
  ].join('\n\n')
}
