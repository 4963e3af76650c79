import { keepFilesPrivate } from '../../cluster/recovery/new-directory.js'
import type { NodeConfig } from '../../platform/config/config.js'
import { messageOf } from '../../platform/error-message.js'
import { nodeStderr, nodeStdout } from '../../platform/log/log-output.js'
import { createLogger, type Logger, type LogLevel } from '../../platform/log/logger.js'
import { GatewayProcess } from '../../server/gateway-process.js'
import { runAndRepair, StoppedItselfError } from '../../server/repair-loop.js'
import type { RunningNode } from '../../server/start-node.js'
import { exitCodeOf } from '../errors.js'
import { CliError, EXIT, exitCodeOfSignal } from '../exit-codes.js'
import { type EndSignal, onEndSignal } from '../process/signals.js'
import { writesToTerminal } from '../process/terminal.js'
import { warnOfLoopbackNames } from './loopback-names.js'
import { reportToSystemd } from './systemd.js'

/**
 * Runs a node's core in this process and its gateway in a child, and resolves when a signal has stopped both.
 * A node that has lost acknowledged data is repaired from its peers and restarted. Rejects with a `CliError`
 * if the node stops itself, or with the reason if it cannot start. `afterReady` is printed below the ready
 * line.
 */
export async function runNode(config: NodeConfig, logLevel: LogLevel, afterReady = ''): Promise<void> {
  keepFilesPrivate()
  const logger = createLogger(logLevel, { cluster: config.clusterId, node: config.id })
  nodeStderr.onRecovered = (dropped) =>
    logger.error({ dropped }, 'log lines could not be written, and were dropped')
  const requested = stopRequest(logger)
  changeLevelOnSignal(logger, logLevel)
  void warnOfLoopbackNames(config, logger)
  const gateway = new GatewayProcess(config, logger)
  const stop = AbortSignal.any([requested, gateway.lost])
  try {
    const reportReady = reportToSystemd(logger)
    const onReady = (node: RunningNode): void => {
      // Print the Redis address on its own line, because scripts take the end of the ready line as the data
      // directory.
      const redisLine = config.redis === undefined ? '' : `lockkeeper: Redis clients at ${config.redis}\n`
      nodeStdout.write(`${readyLine(config, node.clientAddress)}\n${redisLine}${afterReady}`)
      reportReady()
    }
    await runAndRepair(stop, { config, logger, gateway, onReady })
    if (gateway.lost.aborted)
      throw new CliError(EXIT.fatal, `node ${config.id} stopped itself: ${messageOf(gateway.lost.reason)}`)
  } catch (error) {
    throw error instanceof StoppedItselfError ? stoppedItself(config, error.cause) : error
  } finally {
    await gateway.close()
    await Promise.all([nodeStdout.finish(), nodeStderr.finish()])
  }
}

/** Scripts wait for the word "ready". */
function readyLine({ id, clusterId, peer, admin, data }: NodeConfig, clientAddress: string): string {
  const adminPart = admin === undefined ? '' : `, admin at ${admin}`
  return `lockkeeper: node ${id} of cluster ${clusterId} is ready: clients at ${clientAddress}, peers at ${peer}${adminPart}, data in ${data}`
}

/**
 * Returns an `AbortSignal` that the first stop signal aborts. A second one ends the process at once. SIGHUP
 * counts only on a terminal, because service managers send it to ask for a reload.
 */
function stopRequest(logger: Logger): AbortSignal {
  // PID 1, as in a container, must keep its SIGTERM listener, because it ignores signals that have none.
  const endsBySystem = process.pid !== 1
  const stop = new AbortController()
  let isRequested = false
  onEndSignal((signal) => {
    if (signal === 'SIGHUP' && !writesToTerminal)
      return logger.info(
        'SIGHUP has no effect: new connections use the newest certificates anyway, and other changes need a restart',
      )
    if (isRequested) exitAtOnce(signal)
    isRequested = true
    // Defer the stop, so that an already pending second signal is handled first.
    setImmediate(() => {
      // Restore SIGTERM's default action, which works even if the event loop is blocked. Do so before asking
      // for a second signal, because removing the listener discards a pending one.
      if (endsBySystem) process.removeAllListeners('SIGTERM')
      nodeStderr.write(`lockkeeper: received ${signal}, stopping. Send it again to exit at once.\n`)
      stop.abort()
    })
  })
  return stop.signal
}

/**
 * Runs the exit listeners, and then kills this process with a signal, because a normal exit waits for threads
 * that may hang on a stalled disk. PID 1 ignores that signal.
 */
function exitAtOnce(signal: EndSignal): never {
  // Avoid SIGQUIT, which would dump the whole heap into a core file.
  const fatal = signal === 'SIGQUIT' ? 'SIGTERM' : signal
  process.removeAllListeners(fatal)
  process.once('exit', () => process.kill(process.pid, fatal))
  process.exit(exitCodeOfSignal(signal))
}

/** SIGUSR1 switches between the chosen level and `debug`. */
function changeLevelOnSignal(logger: Logger, logLevel: LogLevel): void {
  process.on('SIGUSR1', () => {
    logger.level = logger.level === logLevel ? 'debug' : logLevel
    logger.info({ to: logger.level }, 'SIGUSR1 has changed the log level')
  })
}

/** Omits the error's stack, which is already in the log. */
function stoppedItself({ id }: NodeConfig, error: unknown): CliError {
  const remedy = exitCodeOf(error) === undefined ? '. This is a bug: please report it with the log' : ''
  const message = `node ${id} stopped itself: ${messageOf(error)}${remedy}`
  return new CliError(EXIT.fatal, message, { cause: error })
}
