import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { LogLevel } from '../../platform/log/logger.js'
import { reaper } from './reaper.js'

const MAIN = fileURLToPath(new URL('../main.js', import.meta.url))
const READY_MS = 20_000
const STOP_MS = 10_000

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface NodeProcessOptions {
  readonly id: number
  readonly configFile: string
  /** The file to which stdout and stderr are appended. */
  readonly logFile: string
  readonly logLevel?: LogLevel
  /** The limit of open files; inherited by default. */
  readonly descriptorsMax?: number
}

/** A `lockkeeper serve` process that can be killed, frozen and restarted. It never outlives this process. */
export class NodeProcess {
  readonly #options: NodeProcessOptions
  #child: ChildProcess | undefined
  #started: readonly [env: NodeJS.ProcessEnv, main: string] = [{}, MAIN]
  #exit: Promise<Exit> | undefined

  constructor(options: NodeProcessOptions) {
    this.#options = options
  }

  get id(): number {
    return this.#options.id
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** Resolves when the most recently started process exits. */
  get ended(): Promise<Exit | undefined> {
    return Promise.resolve(this.#exit)
  }

  get isRunning(): boolean {
    return this.#child !== undefined
  }

  /**
   * Resolves when the node is ready, even without a leader, or rejects with its output. `env` extends this
   * process's environment. `main` may be the program of another version.
   */
  async start(env: NodeJS.ProcessEnv = {}, main = MAIN, readyMs = READY_MS): Promise<void> {
    const { id, configFile, logFile, logLevel = 'info', descriptorsMax } = this.#options
    this.#started = [env, main]
    const log = openSync(logFile, 'a')
    const from = readFileSync(logFile).length
    const args = [main, 'serve', '--config', configFile, '--node', String(id)]
    args.push('--log-level', logLevel)
    const limited = ['-c', `ulimit -n ${descriptorsMax} && exec "$0" "$@"`, process.execPath, ...args]
    const [program, programArgs] = descriptorsMax === undefined ? [process.execPath, args] : ['sh', limited]
    const child = spawn(program, programArgs, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...env },
      // Detach the node from Ctrl-C, because this process stops its nodes itself.
      detached: true,
    })
    closeSync(log)
    reaper.watch(child)
    this.#child = child
    this.#exit = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        if (this.#child === child) this.#child = undefined
        resolve({ code, signal })
      })
    })
    await this.#ready(from, readyMs)
  }

  async restart(): Promise<void> {
    await this.start(...this.#started)
  }

  /** Returns the output of all runs, starting at byte `from`. */
  output(from = 0): string {
    return readFileSync(this.#options.logFile).subarray(from).toString()
  }

  /** Sends a signal, and resolves when the process has ended. */
  async kill(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<Exit | undefined> {
    this.#child?.kill(signal)
    return await this.#exit
  }

  /** Suspends the process. Its sockets stay open. */
  freeze(): void {
    this.#child?.kill('SIGSTOP')
  }

  thaw(): void {
    this.#child?.kill('SIGCONT')
  }

  /** Stops the node gracefully, or kills it after ten seconds. Resolves with its exit, if it was running. */
  async stop(): Promise<Exit | undefined> {
    if (this.#child === undefined) return undefined
    this.thaw()
    const timer = setTimeout(() => this.#child?.kill('SIGKILL'), STOP_MS)
    const exit = await this.kill('SIGTERM')
    clearTimeout(timer)
    return exit
  }

  async #ready(from: number, readyMs: number): Promise<void> {
    const endMs = performance.now() + readyMs
    while (!/ is ready: /.test(this.output(from))) {
      if (this.#child === undefined) throw new Error(`node ${this.id} ended: ${this.output(from)}`)
      if (performance.now() > endMs) throw new Error(`node ${this.id} is not ready: ${this.output(from)}`)
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }
}
