import { constants } from 'node:os'
import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import { type CloseOptions, DEPLOYMENT_TIMES, toCloseOptions } from './close-options.js'
import { CAUSE, type ShutdownOptions } from './shutdown.js'
import { SIGNALS } from './signal-watch.js'

const keepers = new Map<Keeper, CloseOptions>()

/**
 * Closes the keeper at SIGINT or SIGTERM. Work has `finishMs` to finish, 4 s by default. Then each lock's
 * signal is aborted, and its holder has `waitMs` to release it, 3 s by default.
 *
 * The process then exits, unless the program also listens to that signal. Such a program should call
 * `keeper.close()` after its last request, so that `finishMs` can end early. Whatever is still held at the
 * exit expires as after a crash.
 */
export function releaseOnShutdown(keeper: Keeper, options: CloseOptions = {}): void {
  assertKnown(options, { finishMs: true, waitMs: true, waitFor: true })
  const closeOptions = toCloseOptions(options, DEPLOYMENT_TIMES)
  // Prepend the listener, because `shutDown` counts the program's listeners, and a `once` listener is gone
  // after it has run.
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
  // Wait one turn of the event loop, so that the program can log that its work has ended.
  await new Promise(setImmediate)
  process.kill(process.pid, signal)
  // PID 1 in a container ignores signals that it does not handle, so exit explicitly.
  process.exit(128 + constants.signals[signal])
}
