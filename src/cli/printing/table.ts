export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => string
  readonly align?: 'right'
}

const GAP = '  '

/** The web page imports this file too, and has no `process`. */
const { process } = globalThis as { process?: { stdout: { columns?: number } } }

/**
 * Titles, then a line for each row, without a newline at the end. Columns beyond `width` continue in another table below, which
 * repeats the first one. By default that happens only in a terminal: programs get one line for each row.
 */
export function renderTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width = process?.stdout.columns || Number.POSITIVE_INFINITY,
): string {
  const [first = [], ...others] = columns.map((column) => cellsOf(column, rows))
  const tables = [first]
  for (const cells of others) {
    const last = tables.at(-1)!
    const fits = last === first || (last[0] + GAP + cells[0]).length <= width
    const lines = fits ? tables.pop()! : first
    tables.push(lines.map((line, index) => line + GAP + cells[index]))
  }
  return tables.map((lines) => lines.map((line) => line.trimEnd()).join('\n')).join('\n\n')
}

/** The title and the cells of a column, all of the same width. */
function cellsOf<Row>({ title, cell, align }: Column<Row>, rows: readonly Row[]): string[] {
  const cells = [title, ...rows.map((row) => printable(cell(row)))]
  const width = cells.reduce((widest, { length }) => Math.max(widest, length), 0)
  return cells.map((text) => (align === 'right' ? text.padStart(width) : text.padEnd(width)))
}

/** Names, labels and data come from clients: a control character in them must not reach the terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (char) => `\\u{${char.codePointAt(0)!.toString(16)}}`)
}
