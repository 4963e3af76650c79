import { setTimeout } from 'node:timers/promises'
import { runShellLine } from '../jobs/hooks.js'
import { formatDuration } from '../printing/durations.js'

interface CheckPlan {
  readonly check: string | URL
  readonly env: NodeJS.ProcessEnv
  readonly intervalMs: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Runs one check at a time until the signal is aborted. `onResult` gets the reason for which it has failed, or undefined. */
export async function keepChecking(
  plan: CheckPlan,
  onResult: (problem: string | undefined) => void,
): Promise<void> {
  const { check, intervalMs, signal } = plan
  while (!signal.aborted) {
    const problem = await (typeof check === 'string' ? runShellLine(check, plan, 'ignore') : ask(check, plan))
    if (!signal.aborted) onResult(problem)
    await setTimeout(intervalMs)
  }
}

/** This does not use `fetch`, which refuses some ports. Each check has a connection of its own, as a new client would. */
async function ask(url: URL, { timeoutMs }: CheckPlan): Promise<string | undefined> {
  const { get } = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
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
