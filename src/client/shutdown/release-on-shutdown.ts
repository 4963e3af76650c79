import { constants } from 'node:os'
import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import { type CloseOptions, DEPLOYMENT_TIMES, toCloseOptions } from './close-options.js'
import { CAUSE, type ShutdownOptions } from './shutdown.js'
import { SIGNALS } from './signal-watch.js'

const keepers = new Map<Keeper, CloseOptions>()

/**
 * Closes the keeper at SIGINT or SIGTERM. Work has `finishMs` to finish, by default 4 s. Then the signal of each lock is aborted, and its
 * holder has `waitMs` to release it, by default 3 s.
 *
 * The process then ends as it would have, unless the program listens to that signal, too. Such a program calls `keeper.close()` when it has
 * answered its last request, so that `finishMs` can end early. What is still held when the process ends expires as after a crash.
 */
export function releaseOnShutdown(keeper: Keeper, options: CloseOptions = {}): void {
  assertKnown(options, { finishMs: true, waitMs: true, waitFor: true })
  const closeOptions = toCloseOptions(options, DEPLOYMENT_TIMES)
  // Before the program's listeners: one that was added with `once` can't be counted after it has run.
  if (keepers.size === 0) for (const signal of SIGNALS) process.prependListener(signal, shutDown)
  keepers.set(keeper, closeOptions)
  keeper.onEvent(({ kind }) => kind === 'closed' && forget(keeper))
}

function forget(keeper: Keeper): void {
  keepers.delete(keeper)
  if (keepers.size === 0) for (const signal of SIGNALS) process.off(signal, shutDown)
}

async function shutDown(signal: NodeJS.Signals): Promise<void> {
  const isHandled = process.listenerCount(signal) > 1
  const open = [...keepers]
  for (const [keeper] of open) forget(keeper)
  const cause: ShutdownOptions = { [CAUSE]: isHandled ? 'handledSignal' : 'signal' }
  await Promise.all(open.map(([keeper, options]) => keeper.close({ ...options, ...cause })))
  if (isHandled) return
  // The program takes its next step first, such as a line about the work that has ended.
  await new Promise(setImmediate)
  process.kill(process.pid, signal)
  // The first process of a container ignores signals that it does not handle.
  process.exit(128 + constants.signals[signal])
}
