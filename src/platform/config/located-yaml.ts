import { type Document, isNode, LineCounter, parseDocument } from 'yaml'
import { ConfigError, type ConfigProblem } from './config-error.js'

export type KeyPath = readonly PropertyKey[]

/** A parsed YAML document that knows the line of each value. */
export interface LocatedYaml {
  readonly value: unknown
  /** Returns the line (from 1) of the value at `path`, or of its nearest existing ancestor. */
  lineOf(path: KeyPath): number | undefined
  /** Returns the source text of the scalar at `path`, such as '007' for the value 7. */
  textOf(path: KeyPath): string | undefined
}

const TAB = /^[ -]*\t/
const OPTIONS = { prettyErrors: false, merge: true, logLevel: 'error' } as const

/** Remedies for syntax errors. The first pattern that matches the faulty line is used. */
const REMEDIES: readonly (readonly [line: RegExp, remedy: string])[] = [
  [/(?<!["'])\[[\dA-Fa-f:.]+\]:\S/, 'put an IPv6 address in quotes, as in "[::1]:7201"'],
  [/\{\{/, 'this is a template: render it first'],
  [/(?<!["'])\$\{/, 'between braces or brackets, put a value that has a variable in quotes'],
  [TAB, 'indent with spaces, not with tabs'],
  [/"[^"]*\\/, 'put a value that has a backslash in single quotes'],
  [/^[ -]*\w+:\S/, 'put a space after the colon'],
  [/^[ -]*\w+ *=/, 'write "key: value", not "key = value"'],
  [/^---/, 'the file must have one document: remove this line'],
  [/^/, 'check the indentation, and compare the file with cluster-configs/three.yaml'],
]
/** Text copied from a web page often contains no-break spaces, which YAML would treat as part of the key. */
const NO_BREAK_SPACE = /^[ -]*((\w+:)? *\u00a0|\w+\u00a0+:\s)/

/** Throws a `ConfigError` with the line of each syntax error. */
export function parseYaml(file: string, text: string): LocatedYaml {
  const lines = new LineCounter()
  const document = parseDocument(text, { ...OPTIONS, lineCounter: lines })
  const errors = document.errors.map(({ message, pos }) => ({ message, line: lines.linePos(pos[0]).line }))
  const problems = syntaxProblems(text.split('\n'), errors)
  if (problems.length > 0) throw new ConfigError(file, problems)

  const texts = toValue(file, parseDocument(text, { ...OPTIONS, schema: 'failsafe' }))
  const textOf = (path: KeyPath): string | undefined => {
    const found = path.reduce((outer, key) => (outer as Record<PropertyKey, unknown>)?.[key], texts)
    return typeof found === 'string' ? found : undefined
  }
  const lineOf = (path: KeyPath): number | undefined => {
    const node = document.getIn(path, true)
    if (isNode(node) && node.range) return lines.linePos(node.range[0]).line
    return path.length === 0 ? undefined : lineOf(path.slice(0, -1))
  }
  return { value: toValue(file, document), lineOf, textOf }
}

/**
 * Reports at most one error per line. Misplaced tabs and no-break spaces cause follow-on errors, so if any
 * line has one, only those lines are reported.
 */
function syntaxProblems(
  lines: readonly string[],
  errors: readonly { readonly line: number; readonly message: string }[],
): ConfigProblem[] {
  const problems = lines.flatMap((content, index) => {
    const place = { line: index + 1, key: '' }
    if (NO_BREAK_SPACE.test(content))
      return { ...place, text: 'this line has a no-break space (U+00A0); replace it by a plain space' }
    const error = errors.find(({ line }) => line === place.line)
    if (error === undefined) return []
    const [, remedy] = REMEDIES.find(([pattern]) => pattern.test(content))!
    return { ...place, text: `this is not valid YAML (${error.message}); ${remedy}` }
  })
  const spaces = problems.filter(({ line }) =>
    [TAB, NO_BREAK_SPACE].some((space) => space.test(lines[line - 1]!)),
  )
  return spaces.length > 0 ? spaces : problems
}

/**
 * Converts the document to plain values. Throws a `ConfigError` for bad aliases and merge keys, which parsing
 * does not detect.
 */
function toValue(file: string, document: Document): unknown {
  try {
    return document.toJS()
  } catch (error) {
    const text = `this is not valid YAML (${(error as Error).message}); put a value that begins with "*" in quotes`
    throw new ConfigError(file, [{ line: undefined, key: '', text }])
  }
}

export function keyText(path: KeyPath): string {
  const text = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('')
  return text.replace(/^\./, '')
}
