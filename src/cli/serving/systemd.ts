import { spawn } from 'node:child_process'
import { nodeStderr } from '../../platform/log/log-output.js'
import type { Logger } from '../../platform/log/logger.js'

/**
 * Node.js has no Unix datagram sockets, so `systemd-notify` sends each line. A long-lived shell spawns it,
 * because spawning would pause a node with a large heap.
 */
const SCRIPT = 'while read -r state; do systemd-notify "$state"; done'
const HEARTBEATS_PER_TIMEOUT = 4

/**
 * Under systemd with `Type=notify`, sends watchdog heartbeats while the event loop runs: see sd_notify(3).
 * Returns the function that reports readiness. Does nothing without systemd.
 */
export function reportToSystemd(logger: Logger): () => void {
  const { NOTIFY_SOCKET, WATCHDOG_USEC } = process.env
  if (NOTIFY_SOCKET === undefined) return () => {}
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { stdio: ['pipe', 'ignore', 'pipe'] })
  nodeStderr.forward(shell.stderr)
  const onError = (err: Error): void => logger.error({ err }, "systemd can't be notified")
  shell.on('error', onError).unref()
  shell.stdin.on('error', onError)
  const notify = (state: string): void => {
    if (!shell.stdin.writableNeedDrain) shell.stdin.write(`${state}\n`)
  }
  const timeoutMs = Number(WATCHDOG_USEC) / 1_000
  if (timeoutMs > 0) setInterval(notify, timeoutMs / HEARTBEATS_PER_TIMEOUT, 'WATCHDOG=1').unref()
  return () => notify('READY=1')
}
