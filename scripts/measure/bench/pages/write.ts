import { readFileSync, writeFileSync } from 'node:fs'
import { sweepChart } from '../peers/chart.js'
import { fillMarks, MEASURED_PAGES } from './marks.js'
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
