import type { ChildProcess } from 'node:child_process'
import { closeSync } from 'node:fs'
import { Socket } from 'node:net'
import { openPipe, type PipeEnds } from '../../printing/streams.js'
import type { JobIsolation } from './job.js'

type Pipes = Readonly<Record<'stdin' | 'stdout' | 'stderr', PipeEnds | undefined>>

/**
 * The stdin, stdout and stderr of an isolated job. They are real pipes where possible, so that
 * `> /dev/stderr` works.
 */
export class JobPipes implements Disposable {
  readonly #isolation: JobIsolation
  readonly #pipes: Pipes
  /** The descriptors that no stream owns, and that this object must close. */
  readonly #unused: Set<number>

  static async open(isolation: JobIsolation): Promise<JobPipes> {
    const [stdin, stdout, stderr] = await Promise.all([
      isolation.input === '' ? undefined : openPipe(),
      openPipe(),
      openPipe(),
    ])
    return new JobPipes(isolation, { stdin, stdout, stderr })
  }

  private constructor(isolation: JobIsolation, pipes: Pipes) {
    this.#isolation = isolation
    this.#pipes = pipes
    this.#unused = new Set(Object.values(pipes).flatMap((pipe) => (pipe ? [pipe.reader, pipe.writer] : [])))
  }

  /** The job's ends of the pipes, for the `stdio` option of `spawn`. */
  get stdio(): (number | 'pipe' | 'ignore')[] {
    const { stdin, stdout, stderr } = this.#pipes
    const input = this.#isolation.input === '' ? 'ignore' : (stdin?.reader ?? 'pipe')
    return [input, stdout?.writer ?? 'pipe', stderr?.writer ?? 'pipe']
  }

  /**
   * Feeds the input to the new child, and copies its output. Returns the function to call when the run has
   * ended.
   */
  connect(child: ChildProcess): () => Promise<void> {
    const [{ input, output }, { stdin, stdout, stderr }] = [this.#isolation, this.#pipes]
    const writer = stdin ? this.#toStream(stdin, 'writer') : child.stdin
    // Ignore write errors, because a job need not read its input.
    writer?.on('error', () => {}).end(input, () => writer.destroy())
    return output.copy(
      stdout ? this.#toStream(stdout, 'reader') : child.stdout!,
      stderr ? this.#toStream(stderr, 'reader') : child.stderr!,
    )
  }

  [Symbol.dispose](): void {
    for (const fd of this.#unused) closeSync(fd)
  }

  #toStream(pipe: PipeEnds, end: keyof PipeEnds): Socket {
    this.#unused.delete(pipe[end])
    return new Socket({ fd: pipe[end], readable: end === 'reader', writable: end === 'writer' })
  }
}
