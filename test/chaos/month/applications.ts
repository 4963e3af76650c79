import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CLIENT_TOOLS, CLIENTS_ENVIRONMENT } from '../../../scripts/cluster/client-tools.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'
import { eventually, within } from '../../support/harness/eventually.js'
import type { MonthNodes } from './nodes.js'

const START_MS = 120_000
/** Kubernetes kills a process this long after SIGTERM. */
const GRACE_MS = 30_000

export const PYTHON = join(CLIENT_TOOLS, 'bin/python')

export function pythonEnvironment(project: string): NodeJS.ProcessEnv {
  return { ...CLIENTS_ENVIRONMENT, PYTHONPATH: join(project, 'python'), PYTHONUNBUFFERED: '1' }
}

interface Deployment {
  readonly name: string
  readonly cwd: string
  readonly log: string
  /** Returns the command that listens on this port of loopback. */
  readonly command: (port: string) => readonly string[]
  readonly env: NodeJS.ProcessEnv
}

/** One instance of a service. A deployment starts its next process, and then stops the previous one. */
export class Application implements AsyncDisposable {
  url = ''
  #child: ChildProcess | undefined

  constructor(readonly deployment: Deployment) {}

  get name(): string {
    return this.deployment.name
  }

  get pid(): number {
    return this.#child!.pid!
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null
  }

  async start(): Promise<void> {
    const { cwd, log, command, env } = this.deployment
    const [address] = await freeAddresses(1)
    const port = address!.split(':')[1]!
    const [program, ...args] = command(port)
    const output = openSync(log, 'a')
    const child = spawn(program!, args, {
      cwd,
      env: { ...process.env, ...env, PORT: port },
      stdio: ['ignore', output, output],
    })
    closeSync(output)
    reaper.watch(child)
    await eventually(`${this.name} listens`, START_MS, () => {
      assert.equal(child.exitCode, null, `${this.name} has ended at its start; see ${log}`)
      return fetch(`http://${address}`, { method: 'HEAD' }).catch(() => sleep(200, undefined))
    })
    this.#child = child
    this.url = `http://${address}`
  }

  /** The previous process keeps its requests until `moment` has resolved. */
  async deploy(moment: () => Promise<unknown> = async () => {}): Promise<void> {
    const [previous, url] = [this.#child!, this.url]
    await this.start()
    const nextUrl = this.url
    this.url = url
    await moment()
    this.url = nextUrl
    await this.stop(previous)
  }

  async stop(child = this.#child!): Promise<void> {
    if (child.kill('SIGTERM')) await within(`${this.name} ends after SIGTERM`, GRACE_MS, once(child, 'exit'))
  }

  async kill(): Promise<void> {
    this.#halt('SIGKILL')
    await once(this.#child!, 'exit')
  }

  async freeze(ms: number): Promise<void> {
    this.#halt('SIGSTOP')
    await sleep(ms)
    this.#child!.kill('SIGCONT')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.isRunning) await this.kill()
  }

  #halt(signal: NodeJS.Signals): void {
    this.#child!.kill(signal)
    appendFileSync(this.deployment.log, `${this.name} is halted by ${signal}\n`)
  }
}

export interface Applications {
  /** The last one is never deployed or killed, so that a leak would show. */
  readonly shops: readonly Application[]
  /** The examples in Python and Go. They stand in one election, and append to one file, which orders their terms. */
  readonly shippers: readonly Application[]
}

export function applicationsOf(nodes: MonthNodes, databaseUrl: string, providerUrl: string): Applications {
  const { project } = nodes.installation
  const shops = ['shop-a', 'shop-b', 'shop-c'].map(
    (name) =>
      new Application({
        name,
        cwd: project,
        log: join(nodes.folder, `${name}.log`),
        command: () => [process.execPath, 'shop.ts'],
        env: {
          ...nodes.environmentOf('shop'),
          DATABASE_URL: databaseUrl,
          PROVIDER_URL: `${providerUrl}/${name}`,
        },
      }),
  )
  const env = { ...pythonEnvironment(project), ...nodes.environmentOf('shipping'), DATABASE_URL: databaseUrl }
  const commands = {
    Python: (port: string) => [
      PYTHON,
      '-m',
      'uvicorn',
      'fastapi_shop:app',
      '--no-access-log',
      '--port',
      port,
    ],
    Go: (port: string) => ['./service', '--listen', `127.0.0.1:${port}`],
  }
  const log = join(nodes.folder, 'shipping.log')
  const shippers = Object.entries(commands).map(
    ([name, command]) => new Application({ name, cwd: project, log, command, env }),
  )
  return { shops, shippers }
}
