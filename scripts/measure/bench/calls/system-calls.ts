import { spawn } from 'node:child_process'
import { once } from 'node:events'

/**
 * Begins to count the system calls of all threads of a process. The function that it returns stops that, and resolves with the count, or
 * with undefined if strace is missing or may not attach.
 */
export async function traceSystemCalls(pid: number): Promise<() => Promise<number | undefined>> {
  const strace = spawn('strace', [
    '--follow-forks',
    '--summary-only',
    '--summary-columns=calls',
    `--attach=${pid}`,
  ])
  const closed = once(strace, 'close').catch(() => undefined)
  let output = ''
  strace.stderr.on('data', (data) => {
    output += data
  })
  await Promise.race([once(strace.stderr, 'data'), closed])
  return async () => {
    strace.kill('SIGINT')
    await closed
    const total = /(\d+) total/.exec(output)?.[1]
    return total === undefined ? undefined : Number(total)
  }
}
