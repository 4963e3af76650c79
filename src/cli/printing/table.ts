/** How much attention something needs. It selects a colour, which must never be the only sign of a state. */
export type Tone = 'good' | 'busy' | 'warning' | 'bad' | 'paused' | 'quiet'

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => string
  readonly align?: 'right'
  readonly tone?: (row: Row) => Tone
}

const GAP = '  '
const ANSI: Record<Tone, string> = {
  good: '32',
  busy: '36',
  warning: '33',
  bad: '1;31',
  paused: '35',
  quiet: '0',
}

/** `process` is optional because the web page imports this file too. */
const { process } = globalThis as { process?: { stdout: { columns?: number } } }

/**
 * Renders a table without a final newline. Columns beyond `width` move to another table below, which repeats
 * the first column. By default, only a terminal limits the width.
 */
export function renderTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width = process?.stdout.columns || Number.POSITIVE_INFINITY,
  hasColors = false,
): string {
  const [first, ...others] = columns.map((column) => cellsOf(column, rows, hasColors))
  if (first === undefined) return ''
  const tables = [first]
  for (const cells of others) {
    const last = tables.at(-1)!
    const fits = last === first || last.width + GAP.length + cells.width <= width
    const left = fits ? tables.pop()! : first
    const lines = left.lines.map((line, index) => line + GAP + cells.lines[index])
    tables.push({ lines, width: left.width + GAP.length + cells.width })
  }
  return tables.map(({ lines }) => lines.map((line) => line.trimEnd()).join('\n')).join('\n\n')
}

function cellsOf<Row>(
  { title, cell, align, tone }: Column<Row>,
  rows: readonly Row[],
  hasColors: boolean,
): { readonly lines: readonly string[]; readonly width: number } {
  const cells = [title, ...rows.map((row) => printable(cell(row)))]
  const width = cells.reduce((widest, { length }) => Math.max(widest, length), 0)
  const lines = cells
    .map((text) => (align === 'right' ? text.padStart(width) : text.padEnd(width)))
    .map((text, line) => (hasColors && tone && line > 0 ? painted(text, tone(rows[line - 1]!)) : text))
  return { lines, width }
}

export function painted(text: string, tone: Tone): string {
  return `\u001b[${ANSI[tone]}m${text}\u001b[0m`
}

const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u
const EMOJI_OR_UNPRINTABLE = new RegExp(`(\\p{RGI_Emoji})|${UNPRINTABLE.source}`, 'gv')

/**
 * Escapes control and format characters, so that untrusted text cannot control the terminal or reorder text.
 * Joiners within emoji are kept.
 */
export function printable(text: string): string {
  if (!UNPRINTABLE.test(text)) return text
  return text.replace(
    EMOJI_OR_UNPRINTABLE,
    (char, emoji?: string) => emoji ?? `\\u{${char.codePointAt(0)!.toString(16)}}`,
  )
}

/**
 * Escapes the same characters as `printable`, but in JSON syntax, so the value is unchanged. `JSON.stringify`
 * escapes only those below U+0020.
 */
export function printableJson(json: string): string {
  const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  if (!UNPRINTABLE.test(json)) return json
  return json.replace(
    EMOJI_OR_UNPRINTABLE,
    (char, emoji?: string) => emoji ?? char.split('').map(escaped).join(''),
  )
}
