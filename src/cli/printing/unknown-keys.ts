import type { NameInfo } from '../../client/index.js'
import {
  descriptionIn,
  KEY_SUFFIXES,
  MARKERS,
  onceKeysOf,
  unsettledNameOf,
} from '../../protocol/once-keys.js'

/** The state of a name, with what the names next to it say of it. */
export interface ExaminedName extends NameInfo {
  /** This name shows that the outcome of this key of `once` is unknown. */
  readonly unknownKey?: string
  /** What the application has said about the work for that key. */
  readonly description?: string
}

/** Marks the names that show an unknown outcome. `all` must include the names that belong to the same keys. */
export function withUnknownKeys(names: readonly NameInfo[], all = names): ExaminedName[] {
  const byName = new Map(all.map((state) => [state.name, state]))
  const factsOf = (name: string) => {
    const state = byName.get(name)
    return state && { storedResult: state.storedResult, isInCooldown: state.cooldownLeftMs > 0 }
  }
  const descriptions = descriptionsOf(all)
  return names.map((state) => {
    const keys = maybeUnknown(state) ? onceKeysOf(state.name) : []
    const unknownKey = keys.find((key) => unsettledNameOf(key, factsOf) === state.name)
    if (unknownKey === undefined) return state
    const description = descriptions.get(unknownKey)
    return { ...state, unknownKey, ...(description !== undefined && { description }) }
  })
}

/** The newest description of each key. */
export function descriptionsOf(names: readonly NameInfo[]): Map<string, string> {
  const all = names.flatMap(({ name }) => descriptionIn(name) ?? [])
  return new Map(all.sort((one, other) => one.token - other.token).map(({ key, text }) => [key, text]))
}

/** False for a name that only carries a description. Tables for people leave those out. */
export function isShown({ name }: NameInfo): boolean {
  return descriptionIn(name) === undefined
}

/** Does the same for one name, and reads what belongs to it only if it may be unknown. */
export async function examined(
  state: NameInfo,
  get: (name: string) => Promise<NameInfo | undefined>,
  list: (prefix: string) => Promise<readonly NameInfo[] | undefined>,
): Promise<ExaminedName> {
  if (!maybeUnknown(state)) return state
  const key = hasUnknownMarker(state) ? state.name : onceKeysOf(state.name).at(-1)!
  const { running, settled, notDone, about } = KEY_SUFFIXES
  const names = [
    key,
    key + running,
    key + settled,
    ...(state.storedResult ? [key + notDone + state.storedResult.token] : []),
  ]
  const others = await Promise.all([
    ...names.filter((name) => name !== state.name).map(get),
    list(key + about),
  ])
  return withUnknownKeys([state], [state, ...others.flatMap((other) => other ?? [])])[0]!
}

/** Whether it has the marker of an unknown outcome, which stays after the key has been settled. */
export function hasUnknownMarker({ storedResult }: NameInfo): boolean {
  return storedResult?.data === MARKERS.unknown
}

export function unknownText(key: string, description?: string): string {
  const about = description === undefined ? '' : ` (${description})`
  return `The outcome of "${key}"${about} is unknown. Find out whether its work took effect, and run "lockkeeper settle".`
}

function maybeUnknown(state: NameInfo): boolean {
  return hasUnknownMarker(state) || (state.cooldownLeftMs > 0 && state.name.endsWith(KEY_SUFFIXES.running))
}
