import type { NameInfo } from '../../client/index.js'
import { descriptionIn, onceKeysOf, unsettledNameOf } from '../../protocol/once-keys.js'
import { KEY_SUFFIXES, MARKERS } from '../../protocol/schema/work-keys.js'
import { shellWord } from './shell-word.js'

/** The state of a name, with what the names next to it say of it. */
export interface ExaminedName extends NameInfo {
  /** This name shows that the outcome of this key of `once` is unknown. */
  readonly unknownKey?: string
}

type GetName = (name: string) => Promise<NameInfo | undefined>
type ListNames = (prefix: string) => Promise<readonly NameInfo[] | undefined>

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
    const description = state.description ?? descriptions.get(unknownKey)
    return { ...state, unknownKey, ...(description !== undefined && { description }) }
  })
}

/** The newest description of each key, from the names that release 0.9.0 has stored. */
export function descriptionsOf(names: readonly NameInfo[]): Map<string, string> {
  const all = names.flatMap(({ name }) => descriptionIn(name) ?? [])
  return new Map(all.sort((one, other) => one.token - other.token).map(({ key, text }) => [key, text]))
}

/** False for a name that only carries a description. Tables for people leave those out. */
export function isShown({ name }: NameInfo): boolean {
  return descriptionIn(name) === undefined
}

/** Does the same for one name, and reads what belongs to it only if it may be unknown. */
export async function examined(state: NameInfo, get: GetName, list: ListNames): Promise<ExaminedName> {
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

/** Also finds an unknown outcome that only the mark shows, as after a caller of release 0.9.0 was killed. */
export async function examinedKey(state: NameInfo, get: GetName, list: ListNames): Promise<ExaminedName> {
  if (state.storedResult !== undefined || maybeUnknown(state)) return await examined(state, get, list)
  const mark = await get(state.name + KEY_SUFFIXES.running)
  if (mark === undefined || !maybeUnknown(mark)) return state
  const { unknownKey, description } = await examined(mark, get, list)
  return unknownKey === state.name
    ? { ...state, unknownKey, ...(description !== undefined && { description }) }
    : state
}

/** Whether it has the marker of an unknown outcome, which stays after the key has been settled. */
export function hasUnknownMarker({ storedResult }: NameInfo): boolean {
  return storedResult?.data === MARKERS.unknown
}

export function unknownText(key: string, description?: string): string {
  const about = description === undefined ? '' : ` (${description})`
  return `The outcome of "${key}"${about} is unknown. Find out whether its work took effect, and run (${settleCommand(key, '--done')}), or the same with --not-done.`
}

function settleCommand(key: string, verdict: string): string {
  const words = key.startsWith('-') ? [verdict, '--', shellWord(key)] : [shellWord(key), verdict]
  return `lockkeeper settle ${words.join(' ')}`
}

function maybeUnknown(state: NameInfo): boolean {
  return hasUnknownMarker(state) || (state.cooldownLeftMs > 0 && state.name.endsWith(KEY_SUFFIXES.running))
}
