import type { Column } from '../../printing/table.js'

interface TableProps<Row> {
  /** Read by screen readers. */
  readonly caption: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  /** Where the first column leads. */
  readonly linkOf?: (row: Row) => string
  /** Which rows need attention. */
  readonly isBad?: (row: Row) => boolean
}

/** The tables of the command line, without empty columns. On a narrow screen, each row is a card. */
export function Table<Row>({ caption, columns: all, rows, linkOf, isBad }: TableProps<Row>) {
  if (rows.length === 0) return null
  const columns = all.filter(({ cell }) => rows.some((row) => cell(row) !== ''))
  return (
    <table>
      <caption class="hidden">{caption}</caption>
      <thead>
        <tr>
          {columns.map(({ title, align }) => (
            <th key={title} scope="col" class={align}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr class={isBad?.(row) ? 'bad' : undefined}>
            {columns.map(({ title, align, cell }, index) => (
              <td key={title} data-title={title} class={align}>
                {index === 0 && linkOf !== undefined ? <a href={linkOf(row)}>{cell(row)}</a> : cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}
