import type { NameInfo } from '../../client/reading/info.js'
import { onceKeysOf } from '../../protocol/once-keys.js'
import { descriptionsOf, type ExaminedName, isShown } from '../printing/unknown-keys.js'

/** A row in a table of names. */
export interface NameRow extends ExaminedName {
  /** The key of `once` that the row stands for, if that is not its name. */
  readonly key?: string
}

/** A key of `once` has several names. Its row is that of the name which says the most. */
export function oneRowPerKey(names: readonly ExaminedName[]): NameRow[] {
  const descriptions = descriptionsOf(names)
  const rows = new Map<string, NameRow>()
  for (const state of names.filter(isShown)) {
    const key = state.unknownKey ?? onceKeysOf(state.name).at(-1)!
    const other = rows.get(key)
    const chosen = other === undefined || rankOf(state) > rankOf(other) ? state : other
    const isKey = other !== undefined || state.unknownKey !== undefined
    const description = descriptions.get(key)
    rows.set(key, { ...chosen, ...(isKey && { key }), ...(description !== undefined && { description }) })
  }
  return [...rows.values()]
}

function rankOf(state: ExaminedName): number {
  if (state.unknownKey !== undefined) return 3
  return isInUse(state) ? 2 : Number(state.storedResult !== undefined)
}

function isInUse({ holderCount, waiterCount, suspension }: NameInfo): boolean {
  return holderCount + waiterCount > 0 || suspension !== undefined
}
