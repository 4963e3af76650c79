import { get as getHttp } from 'node:http'
import { get as getHttps } from 'node:https'
import { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { systemClock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import { runShellLine } from '../jobs/hooks.js'
import { formatDuration } from '../printing/durations.js'
import { openPipe } from '../printing/streams.js'

const STDERR_LENGTH_MAX = 500

export interface CheckResult {
  /** Why the check failed, or undefined if it passed. */
  readonly problem: string | undefined
  /** The end of a shell check's stderr. */
  readonly stderr: string
}

interface CheckPlan {
  readonly check: string | URL
  readonly env: NodeJS.ProcessEnv
  readonly intervalMs: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/**
 * Runs the check repeatedly, one run at a time. Resolves when `signal` is aborted and no shell line is
 * running.
 */
export async function keepChecking(plan: CheckPlan, onResult: (result: CheckResult) => void): Promise<void> {
  const { check, intervalMs, signal } = plan
  const run =
    typeof check === 'string'
      ? await shellCheck(check, plan)
      : async () => ({ problem: await ask(check, plan), stderr: '' })
  while (!signal.aborted) {
    const result = await run()
    if (!signal.aborted) onResult(result)
    await pause(systemClock, intervalMs, signal)
  }
}

/** All runs share one stderr pipe, which stays open for any processes that they leave behind. */
async function shellCheck(
  line: string,
  { env, timeoutMs, signal }: CheckPlan,
): Promise<() => Promise<CheckResult>> {
  let stderr = ''
  const read = (source: Readable | null): unknown =>
    source?.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-STDERR_LENGTH_MAX)
    })
  const pipe = await openPipe()
  if (pipe !== undefined) read(new Socket({ fd: pipe.reader, readable: true, writable: false }))
  return async () => {
    stderr = ''
    const problem = await runShellLine(
      { flag: '--check', line, env, timeoutMs },
      { output: ['ignore', pipe?.writer ?? 'pipe'], signal, onSpawn: (child) => read(child.stderr) },
    )
    // Wait for the last output, which may arrive an event loop turn after the exit.
    for (const _ of [1, 2]) await setImmediate()
    return { problem, stderr: stderr.trim() }
  }
}

/**
 * Resolves with the problem, if any. Avoids `fetch`, which refuses some ports. Each check opens a new
 * connection, as a new client would.
 */
async function ask(url: URL, { timeoutMs }: CheckPlan): Promise<string | undefined> {
  const get = url.protocol === 'https:' ? getHttps : getHttp
  const signal = AbortSignal.timeout(timeoutMs)
  return await new Promise((resolve) => {
    const fail = ({ message, code }: NodeJS.ErrnoException): void =>
      resolve(signal.aborted ? `it did not end within ${formatDuration(timeoutMs)}` : message || String(code))
    get(url, { agent: false, signal }, (response) => {
      const { statusCode = 0 } = response
      const problem = statusCode >= 200 && statusCode < 300 ? undefined : `its status is ${statusCode}`
      response
        .on('error', fail)
        .on('end', () => resolve(problem))
        .resume()
    })
      .on('error', fail)
      .on('upgrade', (_, socket) => {
        socket.destroy()
        resolve('its status is 101')
      })
  })
}
