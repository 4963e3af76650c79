import { setTimeout as sleep } from 'node:timers/promises'
import { FencedOffError, logLevelOf } from '../cluster/membership/fencing.js'
import { isIdentityLost, rejoin, repair, watchEmptyNode, watchFencedOff } from '../cluster/recovery/index.js'
import type { NodeConfig } from '../platform/config/config.js'
import { messageOf } from '../platform/error-message.js'
import type { Logger } from '../platform/log/logger.js'
import { incarnationOf } from '../platform/member-id.js'
import { untilAborted } from '../platform/pause.js'
import type { GatewayProcess } from './gateway-process.js'
import { collectRarely } from './process/heap-growth.js'
import { type RunningNode, startNode } from './start-node.js'

/** How long a node that stops because of an error may take to close its files. */
const CLOSE_MS = 5_000

const OTHER_DISK =
  'this node is on another disk than before: it rejoins by itself, and fetches its data from the others'
const DATA_LOST = 'this node has lost data and cannot continue as the same member'

interface NodeRun {
  readonly config: NodeConfig
  readonly logger: Logger
  readonly gateway: GatewayProcess
  onReady(node: RunningNode): void
}

/** The node has stopped itself after a fatal error, which is the `cause`. */
export class StoppedItselfError extends Error {}

/**
 * Runs a node until `stop` is aborted. If it has lost acknowledged data, it is repaired from its peers and
 * started again. Rejects with a `StoppedItselfError`, or with the reason why it cannot start or be repaired.
 */
export async function runAndRepair(stop: AbortSignal, run: NodeRun): Promise<void> {
  const { logger, gateway } = run
  for (;;) {
    try {
      await runUntil(stop, run)
      if (stop.aborted) return
    } catch (error) {
      // Send the clients away, in case the node failed before it could do so.
      gateway.calls = undefined
      await gateway.drain()
      const cause = error instanceof StoppedItselfError ? error.cause : error
      if (!isIdentityLost(cause)) throw error
      const level = cause instanceof FencedOffError ? logLevelOf(cause.fenceReason) : 'error'
      logger[level]({ reason: messageOf(cause) }, level === 'warn' ? OTHER_DISK : DATA_LOST)
      await repairUntil(stop, cause, run)
      if (stop.aborted) return
    }
  }
}

/** Resolves when the node can be started again, or `stop` is aborted. Rejects as `repair` does. */
async function repairUntil(
  stop: AbortSignal,
  loss: unknown,
  { config, logger, gateway }: NodeRun,
): Promise<void> {
  // Open the client port during the repair, so that operators get a refusal and see that the node is running.
  await gateway.listen().catch((err: unknown) => logger.warn({ err }, 'the port for clients stays closed'))
  const repaired = repair(config, loss, logger, stop).catch((error: unknown) => {
    if (!stop.aborted) throw error
  })
  await Promise.race([repaired, untilAborted(stop)])
  // When stopping, give the repair time to remove its temporary files.
  if (stop.aborted) await Promise.race([repaired, sleep(CLOSE_MS, undefined, { ref: false })])
  else await gateway.drain()
}

/**
 * Runs the node once. Resolves when `stop` is aborted, or when the node must restart on data that
 * `lockkeeper init` or `lockkeeper restore` has written.
 */
async function runUntil(stop: AbortSignal, { config, logger, gateway, onReady }: NodeRun): Promise<void> {
  let onFatal!: (error: Error) => void
  const fatal = new Promise<never>((_, reject) => {
    onFatal = (error) => reject(new StoppedItselfError(messageOf(error), { cause: error }))
  })
  const starting = startNode(config, { logger, onFatal, gateway })
  const over = new AbortController()
  try {
    const node = await Promise.race([starting, fatal])
    collectRarely(node.heap, over.signal)
    onReady(node)
    const stopped = untilAborted(stop)
    const ends = [stopped, fatal, watchFencedOff(config, node, logger, over.signal).then(() => stopped)]
    if (incarnationOf(node.member) > 0)
      ends.push(rejoin(config, node, logger, over.signal).then(() => stopped))
    else ends.push(watchEmptyNode(config, node.emptyLog, logger, over.signal))
    await Promise.race(ends)
  } catch (error) {
    await Promise.race([close(starting, logger), sleep(CLOSE_MS)])
    throw error
  } finally {
    over.abort()
  }
  const node = await starting
  await Promise.race([node.stop(), fatal])
}

/**
 * Stops the node even if it failed before it was ready, because its files must be closed before anything else
 * touches them.
 */
async function close(starting: Promise<RunningNode>, logger: Logger): Promise<void> {
  const node = await starting.catch(() => undefined)
  await node?.stop().catch((err: unknown) => logger.warn({ err }, 'closing after a fatal error failed'))
}
