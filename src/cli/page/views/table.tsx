import type { ComponentChildren } from 'preact'
import type { Column } from '../../printing/table.js'
import { Escaped, sentenceCase } from './marks.js'

/** A command-line table column, optionally with its own rendering for the page. */
export interface PageColumn<Row> extends Column<Row> {
  readonly view?: (row: Row) => ComponentChildren
  /** True if the column is hidden in a narrow table. */
  readonly isMinor?: boolean
  /** How many columns the cell covers, its own included. */
  readonly span?: (row: Row) => number
}

interface TableProps<Row> {
  /** The caption for screen readers. */
  readonly caption: string
  readonly columns: readonly PageColumn<Row>[]
  readonly rows: readonly Row[]
  /** Returns a stable key, so that a row keeps its element and focus when other rows change. */
  readonly keyOf: (row: Row) => string | number
  readonly class?: string
}

/** Empty columns are left out. On a narrow screen, each row is a card. */
export function Table<Row>({ caption, columns: all, rows, keyOf, class: style }: TableProps<Row>) {
  if (rows.length === 0) return null
  const columns = all.filter(({ cell }) => rows.some((row) => cell(row) !== ''))
  return (
    <table class={style}>
      <caption class="hidden">{caption}</caption>
      <thead>
        <tr>
          {columns.map((column) => (
            <th key={column.title} scope="col" class={classOf(column)}>
              {titleOf(column)}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {uncovered(columns, row).map((column) => (
              <TableCell key={column.title} column={column} row={row} />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}

function uncovered<Row>(columns: readonly PageColumn<Row>[], row: Row): PageColumn<Row>[] {
  return columns.filter(
    (_, index) => !columns.slice(0, index).some(({ span }, start) => start + (span?.(row) ?? 1) > index),
  )
}

function TableCell<Row>({ column, row }: { readonly column: PageColumn<Row>; readonly row: Row }) {
  const text = column.cell(row)
  const span = column.span?.(row) ?? 1
  const isBlank = text === '' || text === '-'
  return (
    <td
      colSpan={span > 1 ? span : undefined}
      data-title={titleOf(column)}
      class={`${classOf(column)} ${isBlank ? 'blank' : ''}`}
    >
      {isBlank ? '–' : (column.view?.(row) ?? <Escaped text={text} />)}
    </td>
  )
}

/** Attaches `views` to the columns with matching titles. */
export function withViews<Row>(
  columns: readonly Column<Row>[],
  views: Readonly<Record<string, (row: Row) => ComponentChildren>>,
): PageColumn<Row>[] {
  return columns.map((column) => {
    const view = views[column.title]
    return view === undefined ? column : { ...column, view }
  })
}

function classOf<Row>({ align, isMinor }: PageColumn<Row>): string {
  return `${align ?? ''} ${isMinor ? 'minor' : ''}`
}

function titleOf<Row>({ title }: Column<Row>): string {
  return sentenceCase(title.toLowerCase()).replace('Ttl', 'TTL')
}
