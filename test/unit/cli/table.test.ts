import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Column, renderTable } from '../../../src/cli/printing/table.js'

interface LockLine {
  readonly name: string
  readonly token: number
}

const COLUMNS: readonly Column<LockLine>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'TOKEN', align: 'right', cell: ({ token }) => String(token) },
]

describe('a table', () => {
  it('has columns as wide as their widest cell, and numbers aligned to the right', () => {
    const rows = [
      { name: 'a', token: 1_234_567 },
      { name: 'orders/42', token: 8 },
    ]
    assert.equal(
      renderTable(COLUMNS, rows),
      ['NAME         TOKEN', 'a          1234567', 'orders/42        8'].join('\n'),
    )
  })

  it('continues below, with its first column, if it is too wide', () => {
    const columns = [...COLUMNS, { title: 'MODE', cell: () => 'shared' }]
    const rows = [{ name: 'a', token: 8 }]
    assert.equal(renderTable(columns, rows, 19), 'NAME  TOKEN  MODE\na         8  shared')
    assert.equal(renderTable(columns, rows, 18), 'NAME  TOKEN\na         8\n\nNAME  MODE\na     shared')
  })

  it('has only its titles if there are no rows', () => {
    assert.equal(renderTable(COLUMNS, []), 'NAME  TOKEN')
  })

  it('has no spaces at the ends of lines', () => {
    const [name] = COLUMNS
    assert.equal(renderTable([name!], [{ name: 'x', token: 1 }]), 'NAME\nx')
  })

  it('escapes control characters in names', () => {
    const rows = [{ name: 'a\u001b[2J\nb\u202ec', token: 1 }]
    const shown = renderTable(COLUMNS, rows)
    assert.match(shown, /a\\u\{1b\}\[2J\\u\{a\}b\\u\{202e\}c/)
    assert.equal(shown.split('\n').length, 2)
  })
})
