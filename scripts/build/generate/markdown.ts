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
