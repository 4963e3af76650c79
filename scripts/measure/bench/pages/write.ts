import { readFileSync, writeFileSync } from 'node:fs'
import type { FenceFigures } from '../fences.js'
import type { InterfaceFigures } from '../interfaces/measure.js'
import { sweepChart } from '../peers/chart.js'
import { FENCE_TABLES } from './fence-tables.js'
import { INTERFACE_TABLES } from './interface-tables.js'
import { fillMarks, MEASURED_PAGES, PERFORMANCE_PAGE } from './marks.js'
import type { PageFigures } from './measurements.js'
import { PAGE_TABLES } from './tables.js'

/** Writes nothing until every text has been made, so that the pages never mix two runs. */
export function writePages(figures: PageFigures): void {
  const files = new Map([['docs/images/sweep.svg', sweepChart(figures.comparisons.speed)]])
  for (const path of MEASURED_PAGES)
    files.set(
      path,
      fillMarks(readFileSync(path, 'utf8'), (name) => PAGE_TABLES[name]!(figures)),
    )
  for (const [path, text] of files) writeFileSync(path, text)
  console.log(`Wrote ${[...files.keys()].join(', ')}. Check that the sentences around the tables still hold.`)
}

export function writeFences(fences: FenceFigures): void {
  console.log(FENCE_TABLES.fences!({ fences }))
  writeSections((name) => FENCE_TABLES[name]?.({ fences }))
}

export function writeInterfaces(interfaces: InterfaceFigures): void {
  writeSections((name) => INTERFACE_TABLES[name]?.({ interfaces }))
}

/** Such a section states its own conditions, so it may be from another run than the rest of its page. */
function writeSections(textOf: (name: string) => string | undefined): void {
  writeFileSync(PERFORMANCE_PAGE, fillMarks(readFileSync(PERFORMANCE_PAGE, 'utf8'), textOf))
  console.log(`Wrote ${PERFORMANCE_PAGE}. Check that the sentences around the tables still hold.`)
}
