import { readFileSync, writeFileSync } from 'node:fs'
import { sweepChart } from '../peers/chart.js'
import { fillMarks, MEASURED_PAGES } from './marks.js'
import type { PageFigures } from './measurements.js'
import { PAGE_TABLES } from './tables.js'

type Tables<Figures> = Readonly<Record<string, (figures: Figures) => string>>

/** Writes nothing until every text has been made, so that the pages never mix two runs. */
export function writePages(figures: PageFigures): void {
  write(
    new Map([
      ['docs/images/sweep.svg', sweepChart(figures.comparisons.speed)],
      ...changedPages(PAGE_TABLES, figures),
    ]),
  )
}

/** Such a section may be from another run than the rest of its page. */
export function writeSections<Figures>(tables: Tables<Figures>, figures: Figures): void {
  write(changedPages(tables, figures))
}

/** Returns the new text of each page that these tables change, by its path. */
export function changedPages<Figures>(tables: Tables<Figures>, figures: Figures): Map<string, string> {
  const pages = new Map<string, string>()
  for (const path of MEASURED_PAGES) {
    const old = readFileSync(path, 'utf8')
    const text = fillMarks(old, (name) => tables[name]?.(figures))
    if (text !== old) pages.set(path, text)
  }
  return pages
}

function write(files: ReadonlyMap<string, string>): void {
  for (const [path, text] of files) writeFileSync(path, text)
  console.log(`Wrote ${[...files.keys()].join(', ')}. Check that the sentences around the tables still hold.`)
}
