import { assertText, toCount } from '../../handles/claim-options.js'
import { UNNUMBERED } from '../../handles/operations.js'
import { assertKnown } from '../../known-options.js'
import { toKeptMs } from '../../options.js'
import type { ClientContext } from '../context.js'

export interface InterventionOptions {
  /** Tells holders and operators who intervenes, and why. */
  readonly note?: string
}

export interface HolderOptions extends InterventionOptions {
  /** The token of the one holder or member to target. By default, all holders are targeted. */
  readonly token?: number
}

export interface SuspendOptions extends InterventionOptions {
  /** How long the suspension lasts, in ms. By default it lasts until the name is resumed. */
  readonly forMs?: number
}

export async function forceRelease(
  context: ClientContext,
  name: string,
  options: HolderOptions,
): Promise<number> {
  return await context.perform({ $case: 'forceRelease', value: holdersOf(name, options) })
}

export async function requestRelease(
  context: ClientContext,
  name: string,
  options: HolderOptions,
): Promise<number> {
  return await context.perform({ $case: 'requestRelease', value: holdersOf(name, options) })
}

export async function suspend(
  context: ClientContext,
  name: string,
  options: SuspendOptions,
): Promise<number> {
  assertKnown(options, { forMs: true, note: true })
  const { forMs, note = '' } = options
  assertTexts(name, note)
  const limitMs = forMs === undefined ? 0 : toKeptMs('forMs', forMs)
  return await context.perform({ $case: 'suspend', value: { ...UNNUMBERED, name, forMs: limitMs, note } })
}

export async function resume(
  context: ClientContext,
  name: string,
  options: InterventionOptions,
): Promise<void> {
  assertKnown(options, { note: true })
  const { note = '' } = options
  assertTexts(name, note)
  await context.perform({ $case: 'resume', value: { ...UNNUMBERED, name, note } })
}

export async function resize(
  context: ClientContext,
  name: string,
  capacity: number,
  unset: boolean,
): Promise<void> {
  assertText('a name', name)
  const value = { ...UNNUMBERED, name, capacity: toCount('capacity', capacity), unset }
  await context.perform({ $case: 'resize', value })
}

function holdersOf(name: string, options: HolderOptions) {
  assertKnown(options, { token: true, note: true })
  const { token = 0, note = '' } = options
  assertTexts(name, note)
  return { ...UNNUMBERED, name, token: toCount('token', token, Number.MAX_SAFE_INTEGER), note }
}

function assertTexts(name: string, note: string): void {
  assertText('a name', name)
  assertText('a note', note)
}
