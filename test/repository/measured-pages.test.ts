import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { fillMarks, MEASURED_PAGES } from '../../scripts/measure/bench/pages/marks.js'
import type { PageFigures } from '../../scripts/measure/bench/pages/measurements.js'
import { PAGE_TABLES } from '../../scripts/measure/bench/pages/tables.js'

it('the benchmark replaces only the table after a mark', () => {
  const page = (table: string) => `| a |\n\n<!-- measured: b -->\n\n${table}\n\nText.\n`
  assert.equal(
    fillMarks(page('| 1 |\n| 2 |'), (name) => `| ${name} $& |`),
    page('| b $& |'),
  )
  assert.equal(
    fillMarks(page('| 1 |'), () => undefined),
    page('| 1 |'),
  )
})

it('each table of the benchmark has one place in the pages, and each mark has a table', () => {
  const marks: string[] = []
  for (const path of MEASURED_PAGES) fillMarks(readFileSync(path, 'utf8'), (name) => String(marks.push(name)))
  assert.deepEqual(marks.sort(), Object.keys(PAGE_TABLES).sort())
})

it('a figure that differs between rounds is shown as its range', () => {
  const rowOf = (...kept: number[]) => ({
    rounds: kept.map((liveSessions) => ({ liveSessions, slowCycles: 3 })),
  })
  const figures = { comparisons: { slowDisks: [rowOf(10, 10, 10), rowOf(2, 10, 0)] } }
  assert.match(PAGE_TABLES['slow-disks']!(figures as unknown as PageFigures), /locks +\| 10 +\| 0 to 10 +\|/)
})
