import { print, printJson } from './print.js'

/** The most items in one table. Longer lists are printed as several tables, to bound memory. */
const TABLE_ITEMS = 1_000

/** Prints items as JSON lines, or with `toTable`, which is called even for an empty list. */
export async function printList<T>(
  items: AsyncIterable<T>,
  json: boolean,
  toTable: (items: readonly T[]) => string,
): Promise<void> {
  if (json) {
    for await (const item of items) printJson(item)
    return
  }
  let batch: T[] = []
  let tables = 0
  for await (const item of items) {
    if (batch.push(item) < TABLE_ITEMS) continue
    print(toTable(batch))
    batch = []
    tables++
  }
  if (batch.length > 0 || tables === 0) print(toTable(batch))
}
