import { readFileSync } from 'node:fs'

export type Cells = readonly string[]

export function count(value: number): string {
  return value.toLocaleString('en')
}

/** The columns are padded as the formatter pads them. */
export function table(head: Cells, rows: readonly Cells[]): string {
  const widths = head.map((_, k) => Math.max(...[head, ...rows].map((row) => row[k]!.length)))
  const line = (cells: Cells): string => `| ${cells.map((cell, k) => cell.padEnd(widths[k]!)).join(' | ')} |`
  return [line(head), line(widths.map((width) => '-'.repeat(width))), ...rows.map(line)].join('\n')
}

const GENERATED_PART = /(?<=<!-- generated: begin -->\n).*(?=\n<!-- generated: end -->)/s

/** Returns the page with this text between its marks. The rest of the page is written by hand. */
export function withGeneratedPart(path: string, text: string): string {
  const page = readFileSync(path, 'utf8')
  if (!GENERATED_PART.test(page)) throw new Error(`${path} has no marks for its generated part; restore them`)
  return page.replace(GENERATED_PART, () => `\n${text}\n`)
}
