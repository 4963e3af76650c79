/**
 * A computation that is too long for one turn of the event loop. It yields after each step, which takes at
 * most a few milliseconds.
 */
export type Steps<T> = Generator<void, T>

/** The number of small items that `forEach` handles in one step. */
const WORK_PER_STEP = 100
const SORTED_PER_STEP = 10_000

/** Runs all steps without pausing. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const { done, value } = steps.next()
    if (done) return value
  }
}

/** `workOf` returns the cost of the action for an item, where a small item costs 1. */
export function* forEach<T>(
  items: Iterable<T>,
  action: (item: T) => void,
  workOf: (item: T) => number = () => 1,
): Steps<void> {
  let work = 0
  for (const item of items) {
    action(item)
    work += workOf(item)
    if (work < WORK_PER_STEP) continue
    yield
    work = 0
  }
}

/** A merge sort, which is fast if the items are already nearly sorted. */
export function* sorted<T>(items: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  let runs: T[][] = []
  for (let from = 0; from < items.length; from += SORTED_PER_STEP) {
    if (from > 0) yield
    runs.push(items.slice(from, from + SORTED_PER_STEP).sort(compare))
  }
  while (runs.length > 1) {
    const longer: T[][] = []
    for (let k = 0; k < runs.length; k += 2) longer.push(yield* merged(runs[k]!, runs[k + 1] ?? [], compare))
    runs = longer
  }
  return runs[0] ?? []
}

export function sortedById<T extends { readonly id: number }>(items: readonly T[]): Steps<T[]> {
  return sorted(items, (a, b) => a.id - b.id)
}

function* merged<T>(a: readonly T[], b: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  if (a.length === 0 || b.length === 0 || compare(a.at(-1)!, b[0]!) <= 0) return a.concat(b)
  const all: T[] = []
  for (let i = 0, k = 0; all.length < a.length + b.length;) {
    const isNextOfA = k === b.length || (i < a.length && compare(a[i]!, b[k]!) <= 0)
    all.push(isNextOfA ? a[i++]! : b[k++]!)
    if (all.length % SORTED_PER_STEP === 0) yield
  }
  return all
}
