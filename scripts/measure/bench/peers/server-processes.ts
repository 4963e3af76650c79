import { type ChildProcess, execFileSync, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { reaper } from '../../../../src/cli/local-cluster/reaper.js'
import type { BenchServer, Deployment } from './system.js'

const LEADER_MS_MAX = 60_000
const POLL_MS = 100

/** The source of a driver that `tsc` does not compile. */
export function driverSource(name: string): string {
  return fileURLToPath(new URL(`../../../../../scripts/measure/bench/peers/drivers/${name}`, import.meta.url))
}

export function nodeDriver(name: string): Deployment['driver'] {
  return [process.execPath, fileURLToPath(new URL(`./drivers/${name}.js`, import.meta.url))]
}

export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1)
}

/** The servers of another lock service, in a temporary directory. They end with this process at the latest. */
export class ServerProcesses {
  readonly directory = mkdtempSync(join(tmpdir(), 'lockkeeper-bench-'))
  readonly #log = join(this.directory, 'output')
  readonly #started: { address: string; child: ChildProcess; ended: Promise<unknown> }[] = []

  constructor() {
    appendFileSync(this.#log, '')
    process.once('exit', this.#removeDirectory)
  }

  /** Runs a program in the directory, and waits for its end. */
  prepare(program: string, args: readonly string[], options: SpawnOptions = {}): void {
    execFileSync(program, args, { ...options, cwd: this.directory, stdio: 'pipe' })
  }

  async start(
    address: string,
    program: string,
    args: readonly string[],
    options: SpawnOptions = {},
  ): Promise<void> {
    const child = spawn(program, args, { ...options, cwd: this.directory, detached: true })
    await once(child, 'spawn')
    reaper.watch(child)
    for (const output of [child.stdout, child.stderr])
      output?.on('data', (text) => appendFileSync(this.#log, text))
    this.#started.push({ address, child, ended: once(child, 'close') })
  }

  /** `leads` may reject while a server starts. */
  deployment(driver: Deployment['driver'], leads: (address: string) => Promise<boolean>): Deployment {
    return { driver, servers: () => this.#leaderFirst(leads), [Symbol.asyncDispose]: () => this.stop() }
  }

  async #leaderFirst(leads: (address: string) => Promise<boolean>): Promise<BenchServer[]> {
    const servers = this.#started.map(({ address, child }) => ({ address, pid: child.pid! }))
    for (const endMs = performance.now() + LEADER_MS_MAX; performance.now() < endMs; await sleep(POLL_MS)) {
      const replies = await Promise.all(servers.map(({ address }) => leads(address))).catch(
        (): boolean[] => [],
      )
      const leader = servers[replies.indexOf(true)]
      if (leader !== undefined) return [leader, ...servers.filter((server) => server !== leader)]
    }
    throw new Error(`no leader after ${LEADER_MS_MAX} ms:\n${readFileSync(this.#log, 'utf8').slice(-2_000)}`)
  }

  async stop(): Promise<void> {
    for (const { child } of this.#started) child.kill('SIGKILL')
    await Promise.all(this.#started.map(({ ended }) => ended))
    process.off('exit', this.#removeDirectory)
    this.#removeDirectory()
  }

  readonly #removeDirectory = (): void => rmSync(this.directory, { recursive: true, force: true })
}
