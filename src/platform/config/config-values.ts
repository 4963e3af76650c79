/** Turns the values of a configuration file, as people write them, into the types that its schema checks. */
import type { z } from 'zod'
import { plainAddress } from '../input/addresses.js'
import { parseDuration } from '../input/durations.js'
import { InputError } from '../input/input-error.js'
import { type PrefixMistake, parsePrefix } from '../input/prefixes.js'
import { parseSize } from '../input/sizes.js'
import { parseBoolean, parseWholeNumber } from '../input/text.js'
import { expandVariables } from '../input/variables.js'
import type { KeyPath, LocatedYaml } from './located-yaml.js'

type ValueSchema = z.core.JSONSchema.JSONSchema
type ValueReader = (text: string) => unknown

const PREFIX_MISTAKES: Readonly<Record<PrefixMistake, string>> = {
  list: 'that looks like several prefixes: write [orders/, payouts/], or put a backslash before a separator in a name',
  pattern:
    'a prefix is not a pattern: write orders/ for orders/*, or put a backslash before an asterisk in a name',
  space: 'it begins or ends with white space: remove that, or put a backslash before a space in a name',
}

/**
 * Parsers, selected by a key's `kind` metadata or else by its type. Each returns undefined or NaN for
 * unreadable text.
 */
const READERS: Readonly<Record<string, ValueReader>> = {
  address: plainAddress,
  milliseconds: (text) => parseWholeNumber(text) ?? parseDuration(text),
  bytes: (text) => parseWholeNumber(text) ?? parseSize(text),
  mebibytes: (text) => parseWholeNumber(text) ?? (parseSize(text) ?? Number.NaN) / 2 ** 20,
  prefix: (text) => parsePrefix(text, (mistake) => new InputError(PREFIX_MISTAKES[mistake])),
  integer: parseWholeNumber,
  boolean: parseBoolean,
}
/**
 * The kinds of value whose variables are not expanded here: a lock name may contain `$`, and each node
 * expands its own paths later.
 */
const UNEXPANDED: readonly unknown[] = ['prefix', 'path']

/**
 * Converts the document's values to the schema's types. Unconvertible values are left for the schema to
 * report.
 */
export function convertValues(
  yaml: LocatedYaml,
  root: ValueSchema,
  onProblem: (path: KeyPath, text: string) => void,
): unknown {
  const convert = (value: unknown, schema: ValueSchema | undefined, path: KeyPath): unknown => {
    if (schema === undefined || value === null) return value
    const items = schema.items as ValueSchema | undefined
    if (Array.isArray(value)) return value.map((item, index) => convert(item, items, [...path, index]))
    if (typeof value === 'object') return convertSection(value, schema, path)
    const text = yaml.textOf(path) ?? String(value)
    if (items?.type === 'string' && !/[,\s]/.test(text)) return [convert(value, items, path)]
    try {
      return convertScalar(value, text, schema)
    } catch (error) {
      if (!(error instanceof InputError)) throw error
      onProblem(path, `is ${JSON.stringify(text)}, but ${error.message}`)
      return value
    }
  }
  const convertSection = (section: object, schema: ValueSchema, path: KeyPath): object =>
    Object.fromEntries(
      Object.entries(section).flatMap(([key, value]) => {
        const own = schema.properties?.[key] as ValueSchema | undefined
        if (value === null && !schema.required?.includes(key) && mayBeEmpty(own)) return []
        return [[key, convert(value, own, [...path, key])]]
      }),
    )
  return convert(yaml.value, root, []) ?? undefined
}

/**
 * True if an empty value may be treated as omitted. An empty `tls:` is an error instead, because a broken
 * template could otherwise turn TLS off.
 */
function mayBeEmpty(schema: ValueSchema | undefined): boolean {
  return schema?.type === 'object' || schema?.default !== undefined
}

function convertScalar(value: unknown, written: string, schema: ValueSchema): unknown {
  if (typeof value === 'number' && schema.type === 'integer') return value
  const text = UNEXPANDED.includes(schema.kind) ? written : expandVariables(written)
  const choice = schema.enum?.find((each) => each === text.trim().toLowerCase())
  const read = choice ?? READERS[String(schema.kind ?? schema.type)]?.(text)
  if (read !== undefined && !Number.isNaN(read)) return read
  return schema.type === 'string' || typeof value === 'string' ? text : value
}
