import { setTimeout as sleep } from 'node:timers/promises'
import { isIdentityLost, mustJoin, rejoin, repair, watchFencedOff } from '../../cluster/recovery/index.js'
import type { AdminServer } from '../../gateway/admin/admin-server.js'
import { optimiseSooner } from '../../platform/compiler.js'
import type { NodeConfig } from '../../platform/config.js'
import { tuneGarbageCollection } from '../../platform/garbage-collection.js'
import { createLogger, type Logger, type LogLevel } from '../../platform/logger.js'
import { shortenLongTurns } from '../../platform/long-turns.js'
import { incarnationOf } from '../../platform/member-id.js'
import { logGrpcTo } from '../../platform/port/index.js'
import { openAdminServer, type RunningNode, startNode } from '../../server/start-node.js'
import { exitCodeOf, messageOf } from '../errors.js'
import { CliError, EXIT, exitCodeOfSignal } from '../exit-codes.js'
import { print, printError } from '../printing/print.js'
import { aborted, onEndSignal } from './signals.js'
import { reportToSystemd } from './systemd.js'
import { writesToTerminal } from './terminal.js'

/** How long a node that stops because of an error may take to close its files. */
const CLOSE_MS = 5_000

/**
 * Runs one node in this process; resolves when a signal has stopped it and all is closed. A node that has lost acknowledged data
 * is repaired from its peers and started again. Rejects with a `CliError` if the node stops itself, and with the reason if it
 * cannot start. `foundAfterMs`: how long a node without data looks for an existing cluster before it creates one.
 */
export async function runNode(config: NodeConfig, logLevel: LogLevel, foundAfterMs = 0): Promise<void> {
  tuneGarbageCollection()
  optimiseSooner()
  shortenLongTurns()
  const logger = createLogger(logLevel, { cluster: config.clusterId, node: config.id })
  logGrpcTo(logger)
  const stop = stopRequest(logger)
  changeLevelOnSignal(logger, logLevel)
  const admin = openAdminServer(config, logger)
  // `startNode` reports it.
  const opened = admin.catch(() => undefined)
  try {
    const onReady = reportToSystemd(logger)
    const joins = config.joins || (await mustJoin(config, foundAfterMs, logger, stop))
    if (!stop.aborted) await runRepeatedly(stop, { ...config, joins }, logger, admin, onReady)
  } finally {
    const server = await opened
    server?.close()
  }
}

async function runRepeatedly(
  stop: AbortSignal,
  config: NodeConfig,
  logger: Logger,
  admin: Promise<AdminServer | undefined>,
  onReady: () => void,
): Promise<void> {
  for (;;) {
    try {
      return await runUntil(stop, config, logger, admin, onReady)
    } catch (error) {
      const server = await admin.catch(() => undefined)
      server?.observe(undefined)
      const cause = error instanceof CliError ? error.cause : error
      if (!isIdentityLost(cause)) throw error
      logger.error(
        { reason: messageOf(cause) },
        'this node has lost data and cannot continue as the same member',
      )
      await repairUntil(stop, cause, config, logger)
      if (stop.aborted) return
    }
  }
}

/** Resolves when the node can be started again, or `stop` is aborted. Rejects as `repair` does. */
async function repairUntil(
  stop: AbortSignal,
  loss: unknown,
  config: NodeConfig,
  logger: Logger,
): Promise<void> {
  const repaired = repair(config, loss, logger, stop).catch((error: unknown) => {
    if (!stop.aborted) throw error
  })
  await Promise.race([repaired, aborted(stop)])
  // Until it has ended, there are temporary files of it.
  if (stop.aborted) await Promise.race([repaired, sleep(CLOSE_MS, undefined, { ref: false })])
}

async function runUntil(
  stop: AbortSignal,
  config: NodeConfig,
  logger: Logger,
  admin: Promise<AdminServer | undefined>,
  onReady: () => void,
): Promise<void> {
  let onFatal!: (error: Error) => void
  const fatal = new Promise<never>((_, reject) => {
    onFatal = (error) => reject(stoppedItself(config, error))
  })
  const starting = startNode(config, { logger, onFatal, admin })
  const over = new AbortController()
  try {
    const node = await Promise.race([starting, fatal])
    print(readyLine(config, node.clientAddress))
    onReady()
    const stopped = aborted(stop)
    const ends = [stopped, fatal, watchFencedOff(config, node, logger, over.signal).then(() => stopped)]
    if (incarnationOf(node.member) > 0)
      ends.push(rejoin(config, node, logger, over.signal).then(() => stopped))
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

/** Also if the node failed before it was ready: nobody may touch its files before they are closed. */
async function close(starting: Promise<RunningNode>, logger: Logger): Promise<void> {
  const node = await starting.catch(() => undefined)
  await node?.stop().catch((err: unknown) => logger.warn({ err }, 'closing after a fatal error failed'))
}

/** Scripts wait for the word "ready". */
function readyLine({ id, clusterId, peer, admin, data }: NodeConfig, clientAddress: string): string {
  const adminPart = admin === undefined ? '' : `, admin at ${admin}`
  return `lockkeeper: node ${id} of cluster ${clusterId} is ready: clients at ${clientAddress}, peers at ${peer}${adminPart}, data in ${data}`
}

/**
 * Aborted by the first signal that asks to stop; the second one ends the process at once. SIGHUP only does so when a terminal is
 * closed: supervisors send it to have a configuration read again.
 */
function stopRequest(logger: Logger): AbortSignal {
  const stop = new AbortController()
  onEndSignal((signal) => {
    if (signal === 'SIGHUP' && !writesToTerminal)
      return logger.info(
        'SIGHUP has no effect: new connections use the newest certificates anyway, and other changes need a restart',
      )
    if (stop.signal.aborted) process.exit(exitCodeOfSignal(signal))
    printError(`received ${signal}, stopping. Send it again to exit at once`)
    stop.abort()
  })
  return stop.signal
}

/** SIGUSR1 switches between the chosen level and `debug`. */
function changeLevelOnSignal(logger: Logger, logLevel: LogLevel): void {
  process.on('SIGUSR1', () => {
    logger.level = logger.level === logLevel ? 'debug' : logLevel
    logger.info({ to: logger.level }, 'SIGUSR1 has changed the log level')
  })
}

/** The log has the error with its stack. */
function stoppedItself({ id }: NodeConfig, error: unknown): CliError {
  const remedy = exitCodeOf(error) === undefined ? '. This is a bug: please report it with the log' : ''
  const message = `node ${id} stopped itself: ${messageOf(error)}${remedy}`
  return new CliError(EXIT.fatal, message, { cause: error })
}
