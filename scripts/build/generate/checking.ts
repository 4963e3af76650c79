import type { Kind, List } from '../../../src/protocol/schema/kinds.js'
import { defaultName } from './defaults.js'
import type { ObjectType, UnionType } from './model.js'

/** Functions that refuse values beyond their limits. */
export function checkUnion({ name, property, objects }: UnionType): string {
  const limited = objects.filter(({ segments }) => segments.flat().length > 0)
  const checkerOf = ({ own, base, name: type }: ObjectType): string => (own.length === 0 ? base! : type)
  const cases = limited.map(
    (object) => `case '${object.tag!.value}': return check${checkerOf(object)}Fields(value)`,
  )
  const others = limited.length === objects.length ? '' : 'default: return undefined\n'
  return [
    `export function check${name}Fields(value: ${name}): Refused | undefined {\nswitch (value.${property}) {\n${cases.join('\n')}\n${others}}\n}`,
    ...limited.filter(({ own }) => own.length > 0).map(checkObject),
  ].join('\n\n')
}

export function checkObject({ name, base, own, inlines }: ObjectType): string {
  const checks = [
    ...(base === undefined ? [] : [`check${base}Fields(value)`]),
    ...own.flatMap((field) => (field.inline ? [] : checksOf(field.kind, field.name, `value.${field.name}`))),
    ...inlines.map(({ property, type }) => {
      const isUnused = `value.${property} === ${defaultName(type.name)}`
      return `(${isUnused} ? undefined : check${type.name}Fields(value.${property}))`
    }),
  ]
  return `export function check${name}Fields(value: ${name}): Refused | undefined {\nreturn (${checks.join(' ?? ')})\n}`
}

/** Messages name a field as the public contract does: `wait_ms`. */
function checksOf(kind: Kind, property: string, value: string): string[] {
  const name = property.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
  switch (kind.kind) {
    case 'integer':
      return [`checkInteger('${name}', ${value}, ${numeral(kind.min)}, ${numeral(kind.max)})`]
    case 'text':
      return kind.isData
        ? [`checkData('${name}', ${value}, ${numeral(kind.bytesMax)})`]
        : [`checkText('${name}', ${value}, ${numeral(kind.bytesMin)}, ${numeral(kind.bytesMax)})`]
    case 'list':
      return [checkOfList(kind, name, value)]
    case 'optional':
      return checksOf(kind.of, name, value).map((check) => `(${value} === undefined ? undefined : ${check})`)
    case 'struct':
    case 'union':
      return [`check${kind.name}Fields(${value})`]
    default:
      return []
  }
}

function checkOfList({ of, min, max }: List, name: string, value: string): string {
  const limits = `${numeral(min)}, ${numeral(max)}`
  switch (of.kind) {
    case 'text':
      return `checkTexts('${name}', ${value}, ${limits}, ${numeral(of.bytesMin)}, ${numeral(of.bytesMax)})`
    case 'struct':
      return `checkEach('${name}', ${value}, ${limits}, check${of.name}Fields)`
    default:
      throw new Error(`${name}: lists of this kind are not checked`)
  }
}

export function numeral(value: number): string {
  if (value === Number.MAX_SAFE_INTEGER) return 'Number.MAX_SAFE_INTEGER'
  return String(value).replace(/\B(?=(\d{3})+$)/g, '_')
}
