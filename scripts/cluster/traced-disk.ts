import { spawn } from 'node:child_process'
import { reaper } from '../../src/cli/local-cluster/reaper.js'

const ATTACH_MS_MAX = 10_000
/** The system calls that make written bytes durable. The log is opened with O_DSYNC, and written with `pwritev`. */
const SYNCS = 'fdatasync,fsync,msync,sync_file_range,pwritev'
/** Longer than any test. */
const FOR_EVER_US = 3_600 * 1_000_000

/** Simulates disk faults for a process with strace, which changes the results of its system calls. */
export class Disk implements AsyncDisposable {
  /** `recover` resolves when the process continues normally. */
  private constructor(readonly recover: () => Promise<unknown>) {}

  /** Every sync of the process blocks until `recover`. */
  static stall(pid: number): Promise<Disk> {
    return Disk.#hold(pid, `delay_enter=${FOR_EVER_US}`)
  }

  /** Every sync of the process takes this much longer. */
  static slow(pid: number, delayMs: number): Promise<Disk> {
    return Disk.#hold(pid, `delay_enter=${Math.ceil(delayMs) * 1_000}`)
  }

  /** Every sync of the process fails. */
  static fail(pid: number): Promise<Disk> {
    return Disk.#hold(pid, 'error=EIO')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.recover()
  }

  static async #hold(pid: number, fault: string): Promise<Disk> {
    return new Disk(await attachStrace(pid, ['-e', `trace=${SYNCS}`, '-e', `inject=${SYNCS}:${fault}`]))
  }
}

/** Traces all threads of the process. Resolves with a function that detaches, and resolves with the output. */
export async function attachStrace(pid: number, options: readonly string[]): Promise<() => Promise<string>> {
  const strace = spawn('strace', ['-f', ...options, '-p', String(pid)], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  reaper.watch(strace)
  const ended = new Promise((resolve) => strace.once('close', resolve))
  let said = ''
  const attached = new Promise<void>((resolve, reject) => {
    strace.stderr.setEncoding('utf8').on('data', (text: string) => {
      said += text
      if (/ attached/.test(said)) resolve()
    })
    strace.once('error', reject)
    strace.once('close', () =>
      reject(new Error(said.trim().split('\n').at(-1) || 'strace did not attach in time')),
    )
  })
  const limit = setTimeout(() => strace.kill('SIGKILL'), ATTACH_MS_MAX)
  await attached.finally(() => clearTimeout(limit))
  return async () => {
    strace.kill('SIGTERM')
    await ended
    return said
  }
}
