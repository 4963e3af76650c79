/**
 * The conformance suite runs each scenario with every client library. A driver is a small program around one library. It reads
 * commands as lines of JSON, `{id, op, …}`, and performs them concurrently. It prints `{id, value}` or `{id, error}` for each, and
 * `{event}` for what happens meanwhile. An error has a `kind`, an `outcome` and a `message`.
 */

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { CLIENTS, CLIENTS_ENVIRONMENT } from '../../scripts/cluster/client-tools.js'
import { reaper } from '../../src/cli/local-cluster/reaper.js'
import { fullTest, LEFT_TO_FULL_RUN } from '../support/full-run.js'
import { eventually, within } from '../support/harness/eventually.js'
import { buildJava, emptyFolder, JAVA_OPTIONS, shell } from './tools.js'

export const LANGUAGES = ['TypeScript', 'Python', 'Go', 'Java'] as const
export type ClientLanguage = (typeof LANGUAGES)[number]
/** The Java client has no `lockAny`, no `resize` and no queued releases, and its `once` is always strict. */
export const FULL_CLIENTS: readonly ClientLanguage[] = ['TypeScript', 'Python', 'Go']

/** Only a failing test waits this long. */
export const STEP_MS_MAX = 60_000

/** Work prints the event `working`. Then it waits for `proceed` if it `pauses`, and throws if it `fails`. */
export interface DriverWork {
  name: string
  pauses?: boolean
  fails?: boolean
  /** The database in which the work increments the row `name` of `counters` through the guard, and then runs `sql`. */
  url?: string
  sql?: string
}

export interface DriverOnce extends DriverWork {
  result?: unknown
  /** The work returns this JSON, and the command returns the result as JSON. */
  json?: string
  fingerprint?: string
  strict?: boolean
  lockDelayMs?: number
  maxHoldMs?: number
  /** How the work fails in the end. `when stopped` throws a plain error after a loss or a cancellation. */
  ends?: 'when stopped' | 'timed out' | 'not done' | 'nested not done'
}

/** With `pauses`, the work ignores its signal until `proceed`. */
export interface DriverSchedule extends Pick<DriverOnce, 'name' | 'pauses' | 'fails' | 'strict' | 'ends'> {
  cron?: string
  timeZone?: string
  everyMs?: number
  atMostMs?: number
  atLeastMs?: number
  queues?: boolean
  label?: string
  /** Python uses its blocking client, whose call cannot be cancelled. */
  blocks?: boolean
}

/** A command that acquires returns the token, and prints the event `lost CAUSE` when the library signals a loss. */
export interface DriverCommands {
  /** With `reports`, it prints each line that the library logs as the event `report TEXT`. Otherwise it configures no logging. */
  connect(c: {
    addresses: string
    ttlMs: number
    connectTimeoutMs: number
    lazy?: boolean
    reports?: boolean
  }): unknown
  close(c: object): unknown
  /** With `afterDone`, the reason is the error of another call, whose work is done. */
  cancel(c: { call: number; afterDone?: boolean }): unknown
  proceed(c: object): unknown
  lock(c: {
    name: string
    also?: string[]
    shared?: boolean
    try?: boolean
    waitMs?: number
    minHoldMs?: number
    lockDelayMs?: number
    maxHoldMs?: number
    owner?: string
    reentrant?: boolean
    priority?: number
  }): number
  /** Restarts the maximum hold. */
  progress(c: { token: number }): unknown
  /** Works under the lock or a permit, so many times in a row, and waits for no release. Returns the tokens. */
  cycle(c: DriverWork & { count: number; try?: boolean; capacity?: number; lockDelayMs?: number }): number[]
  /** Prints `unsure` and `requested NOTE`. */
  listen(c: { token: number }): unknown
  /** Prints `members VALUE,VALUE` for each change. */
  observeGroup(c: { name: string }): unknown
  lockAny(c: { names: string[]; count: number }): [name: string, token: number][]
  resize(c: { name: string; capacity: number }): unknown
  unsetCapacity(c: { name: string }): unknown
  permits(c: { name: string; permits: number; capacity: number; maxHoldMs?: number }): number
  campaign(c: { name: string; value: string; maxHoldMs?: number; lockDelayMs?: number }): number
  join(c: { name: string; value: string }): number
  /** Releases the newest handle of the token that it has not released. Returns the state afterwards. */
  release(c: { token: number }): string
  state(c: { token: number }): string
  permitNumbers(c: { token: number }): readonly number[]
  members(c: { name: string }): string[]
  leader(c: { name: string }): string
  /** Prints `leader VALUE` or `leader none` for each change. */
  observe(c: { name: string }): unknown
  /** Prints `term begins` and `term ends`. With `pauses`, the work ignores the end of its term until `proceed`. */
  lead(c: { name: string; value: string; maxHoldMs?: number; pauses?: boolean }): unknown
  /** Stays in the group until it is cancelled or the keeper is closed, and then fails. */
  stay(c: { name: string; value: string }): unknown
  update(c: { token: number; value: string }): unknown
  /** Returns the state as `stateText` writes it. */
  get(c: { name: string }): string
  /** The name is the prefix. */
  list(c: { name: string }): string[]
  /** Prints the kind of each event, and its state or its claim. */
  watch(c: { name: string }): unknown
  once(c: DriverOnce): unknown
  /** Prints `NAME: run TOKEN for DUE_MS` and `NAME: error KIND, OUTCOME: MESSAGE`. It fails once it has ended. */
  schedule(c: DriverSchedule): unknown
  increment(c: DriverWork & { token: number }): unknown
}

export interface DriverOptions {
  readonly ttlMs?: number
  readonly connectTimeoutMs?: number
  readonly lazy?: boolean
  readonly reports?: boolean
  readonly env?: NodeJS.ProcessEnv
  /** Replaces the usual driver of the language. */
  readonly command?: readonly string[]
}

let goDriver: Promise<string[]> | undefined

export async function buildGoDriver(overlay = ''): Promise<string[]> {
  const program = join(emptyFolder(), 'driver')
  await shell('go -C conformance build -race -ldflags=-w -overlay="$overlay" -o "$program" .', {
    program,
    overlay,
  })
  return [program]
}

async function commandOf(language: ClientLanguage): Promise<string[]> {
  if (language === 'Python') return ['python', join(CLIENTS, 'conformance/driver.py')]
  if (language === 'TypeScript')
    return [process.execPath, fileURLToPath(new URL('typescript-driver.js', import.meta.url))]
  if (language === 'Java')
    return await buildJava().then(() => ['java', ...JAVA_OPTIONS, 'conformance.Driver'])
  goDriver ??= buildGoDriver()
  return await goDriver
}

/** The process of one driver. */
export class ClientDriver implements AsyncDisposable {
  readonly events: string[] = []
  readonly #language: ClientLanguage
  readonly #child: ChildProcessWithoutNullStreams
  readonly #ended: Promise<unknown>
  readonly #calls: { resolve(value: unknown): void; reject(error: Error): void }[] = []
  #stderr = ''

  private constructor(
    language: ClientLanguage,
    [program, ...args]: readonly string[],
    env: NodeJS.ProcessEnv = {},
  ) {
    this.#language = language
    this.#child = spawn(program!, args, { env: { ...process.env, ...CLIENTS_ENVIRONMENT, ...env } })
    reaper.watch(this.#child)
    this.#child.stdin.on('error', () => undefined)
    this.#child.stderr.on('data', (text) => {
      this.#stderr += text
    })
    createInterface(this.#child.stdout).on('line', (line) => {
      const { id, value, error, event } = JSON.parse(line)
      if (event !== undefined) this.events.push(event)
      else if (error === undefined) this.#calls[id]!.resolve(value)
      else this.#calls[id]!.reject(Object.assign(new Error(error.message), error, { language }))
    })
    this.#ended = once(this.#child, 'close').then(() => {
      for (const call of this.#calls)
        call.reject(new Error(`the ${language} driver has ended: ${this.#stderr}`))
    })
  }

  /** By default, the session outlives any stall of a busy machine. */
  static async connect(
    language: ClientLanguage,
    addresses: string,
    options: DriverOptions = {},
  ): Promise<ClientDriver> {
    const {
      ttlMs = 60_000,
      connectTimeoutMs = 30_000,
      env,
      command = await commandOf(language),
      ...others
    } = options
    const driver = new ClientDriver(language, command, env)
    try {
      await driver.call('connect', { addresses, ttlMs, connectTimeoutMs, ...others })
      return driver
    } catch (error) {
      await driver[Symbol.asyncDispose]()
      throw error
    }
  }

  get stderr(): string {
    return this.#stderr
  }

  get isFull(): boolean {
    return FULL_CLIENTS.includes(this.#language)
  }

  /** The result may be awaited later, or never. */
  call<Op extends keyof DriverCommands>(op: Op, command: Parameters<DriverCommands[Op]>[0]) {
    const id = this.#calls.length
    const reply = new Promise((resolve, reject) => this.#calls.push({ resolve, reject }))
    this.#child.stdin.write(`${JSON.stringify({ id, op, ...command })}\n`)
    const result = within(`${this.#language} replies to ${op}`, 2 * STEP_MS_MAX, reply) as Promise<
      ReturnType<DriverCommands[Op]>
    >
    result.catch(() => undefined)
    return Object.assign(result, {
      cancel: (options = {}): Promise<unknown> => this.call('cancel', { call: id, ...options }),
    })
  }

  /** Waits until this many events match. */
  event(pattern: RegExp, count = 1): Promise<string> {
    const matching = () => this.events.filter((event) => pattern.test(event))[count - 1]
    return eventually(`${this.#language} reports ${pattern} ${count} times`, STEP_MS_MAX, matching)
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  /** Also fails for what no reply would show. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL')
    await this.#ended
    if (/DATA RACE|^panic|Traceback|^Exception in thread/m.test(this.#stderr)) throw new Error(this.#stderr)
  }
}

/** For a connection that is expected to fail: it leaves no process if it succeeds. */
export async function connectOnce(...args: Parameters<typeof ClientDriver.connect>): Promise<void> {
  await (await ClientDriver.connect(...args))[Symbol.asyncDispose]()
}

/** One connected driver of each language. */
export async function connectAll(
  addresses: string,
  options?: DriverOptions,
): Promise<ClientDriver[] & AsyncDisposable> {
  const results = await Promise.allSettled(
    LANGUAGES.map((language) => ClientDriver.connect(language, addresses, options)),
  )
  const drivers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
  const dispose = async () => void (await Promise.all(drivers.map((driver) => driver[Symbol.asyncDispose]())))
  const failure = results.find((result) => result.status === 'rejected')
  if (failure === undefined) return Object.assign(drivers, { [Symbol.asyncDispose]: dispose })
  await dispose()
  throw failure.reason
}

let names = 0

/** A test for each language. They run at the same time, each with a name of its own. */
export function scenario(
  title: string,
  run: (language: ClientLanguage, name: string) => Promise<void>,
  languages: readonly ClientLanguage[] = LANGUAGES,
): void {
  describe(title, { concurrency: true }, () => {
    for (const language of languages) it(language, () => run(language, `${language}/${++names}/'ü%s:x`))
  })
}

/** A scenario that the gate leaves out. */
export const fullScenario: typeof scenario = LEFT_TO_FULL_RUN ? (title) => void fullTest(title) : scenario
