import { constants } from 'node:os'
import type { Keeper } from '../keeper.js'

const SIGNALS = ['SIGINT', 'SIGTERM'] as const
const keepers = new Set<Keeper>()

/**
 * Closes the keeper at SIGINT or SIGTERM, so that others get its locks at once and not after the TTL. The signal of each lock is
 * aborted first. The process then ends as it would have, unless the program listens to that signal, too.
 */
export function releaseOnShutdown(keeper: Keeper): void {
  if (keepers.has(keeper)) return
  // Before the program's listeners: one that was added with `once` can't be counted after it has run.
  if (keepers.size === 0) for (const signal of SIGNALS) process.prependListener(signal, shutDown)
  keepers.add(keeper)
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
  // A second signal does not wait for the cluster.
  for (const keeper of open) forget(keeper)
  await Promise.all(open.map((keeper) => keeper.close()))
  if (isHandled) return
  process.kill(process.pid, signal)
  // The first process of a container ignores signals that it does not handle.
  process.exit(128 + constants.signals[signal])
}
