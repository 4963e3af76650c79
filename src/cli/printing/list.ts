import { print, printJson } from './print.js'

/** Items in one table; further items are in further tables, so that a list of any length needs little memory. */
const TABLE_ITEMS = 1_000

/** Prints items as JSON, one per line, or with `toTable`, which is also called once if there are none. */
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
