import { RefusedError } from '../errors.js'
import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import { toWholeMs } from '../options.js'
import type { CloseOptions } from '../shutdown/close-options.js'
import { type ClosingKeeper, FREE_AT_EXIT } from '../shutdown/closing-keeper.js'
import { ExitWatch, endBy, SIGNALS } from '../shutdown/exit-watch.js'
import { POLICY, PROGRAM_POLICY } from '../shutdown/policy.js'
import type { ShutdownOptions } from '../shutdown/shutdown.js'

/** With the closing itself, this stays below the ten seconds after which Docker kills a process. */
const WAIT_MS = 5_000
const NOT_FREED =
  'lockkeeper: the cluster has not confirmed the release at exit, so the locks of this process may stay held until their TTL ends'
const keepers = new Map<Keeper, CloseOptions>()

/**
 * Closes the keeper at SIGINT or SIGTERM, so that others get its locks at once and not after the TTL. Work has `finishMs` to finish.
 * Then the signal of each lock is aborted, and running work has 5 s to end unless `waitMs` is given.
 *
 * The process then ends as it would have, unless the program listens to that signal, too. Such a program calls `keeper.close()` when it has
 * answered its last request, so that `finishMs` can end early. Names whose work still runs when the process ends expire as after a crash.
 */
export function releaseOnShutdown(keeper: Keeper, options: CloseOptions = {}): void {
  assertKnown(options, { finishMs: true, waitMs: true, waitFor: true })
  const { waitFor = 'work' } = options
  if (waitFor !== 'work' && waitFor !== 'release')
    throw new RefusedError('INVALID', `waitFor is '${waitFor}'; give 'work' or 'release'`)
  const finishMs = toWholeMs('finishMs', options.finishMs ?? 0)
  const waitMs = toWholeMs('waitMs', options.waitMs ?? WAIT_MS)
  // Before the program's listeners: one that was added with `once` can't be counted after it has run.
  if (keepers.size === 0) for (const signal of SIGNALS) process.prependListener(signal, shutDown)
  keepers.set(keeper, { finishMs, waitMs, waitFor })
  keeper.onEvent(({ kind }) => {
    if (kind === 'closed') forget(keeper)
  })
}

function forget(keeper: Keeper): void {
  keepers.delete(keeper)
  if (keepers.size === 0) for (const signal of SIGNALS) process.off(signal, shutDown)
}

async function shutDown(signal: NodeJS.Signals): Promise<void> {
  const isHandled = process.listenerCount(signal) > 1
  const open = [...keepers]
  for (const [keeper] of open) forget(keeper)
  const watch = new ExitWatch(() => freeAtExit(open.map(([keeper]) => keeper)))
  let openCount = open.length
  // When the program sees its last keeper closed, none of our listeners is left.
  const beforeClosed = async (): Promise<void> => {
    if (--openCount === 0) await watch.stop()
  }
  // A program that listens too may have accepted requests that hold nothing yet, and closes the keeper after them.
  const bySignal: ShutdownOptions = {
    [POLICY]: { ...PROGRAM_POLICY, awaitsProgram: isHandled, beforeClosed },
  }
  await Promise.all(open.map(([keeper, options]) => keeper.close({ ...options, ...bySignal })))
  await watch.stop()
  if (!isHandled) endBy(signal)
}

function freeAtExit(closing: readonly (Keeper & ClosingKeeper)[]): void {
  const sending = closing.map((keeper) => keeper[FREE_AT_EXIT]?.())
  if (sending.filter((wait) => wait?.() === false).length > 0) console.error(NOT_FREED)
}
