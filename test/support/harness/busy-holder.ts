import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'
import type { ConnectOptions } from '../../../src/client/index.js'
import type { Said } from './busy-process.js'
import { within } from './eventually.js'

const PROCESS = fileURLToPath(new URL('./busy-process.js', import.meta.url))
const SOON_MS = 15_000

/** A process that holds locks, and blocks its event loop with a computation until `letGo`. */
export class BusyHolder implements AsyncDisposable {
  readonly #child: ChildProcess
  readonly #directory: string
  /** Its last report, before its computation or right after it. */
  said: Said

  private constructor(child: ChildProcess, directory: string, said: Said) {
    this.#child = child
    this.#directory = directory
    this.said = said
  }

  static async start(
    addresses: string,
    names: readonly string[],
    options: ConnectOptions,
  ): Promise<BusyHolder> {
    const child = fork(PROCESS, [addresses, names.join(), JSON.stringify(options)])
    await once(child, 'spawn')
    reaper.watch(child)
    const said = await next(child, 'it holds its locks', () => undefined)
    return new BusyHolder(child, await mkdtemp(join(tmpdir(), 'lockkeeper-busy-')), said)
  }

  beBusy(): void {
    this.#child.send(this.#file)
  }

  /** Ends the computation. Resolves when the process has read the state of its handles, which is the first that it does. */
  async letGo(): Promise<void> {
    this.said = await next(this.#child, 'the computation is done', () => void writeFile(this.#file, ''))
  }

  /** Makes it release its locks and close. Resolves with its exit code when it has ended by itself. */
  async finish(): Promise<number | null> {
    const ended = once(this.#child, 'exit')
    await next(this.#child, 'the locks are released', () => this.#child.send({}))
    const [code] = await within('the process ends', SOON_MS, ended)
    return code as number | null
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode === null && this.#child.signalCode === null) {
      this.#child.kill('SIGKILL')
      await once(this.#child, 'exit')
    }
    await rm(this.#directory, { recursive: true })
  }

  get #file(): string {
    return join(this.#directory, 'enough')
  }
}

async function next(child: ChildProcess, what: string, action: () => void): Promise<Said> {
  const said = once(child, 'message')
  action()
  return (await within(what, SOON_MS, said))[0] as Said
}
