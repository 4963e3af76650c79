import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { MAIN } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { SOON_MS } from './sidecar-process.js'

const PROMOTE = `touch primary; echo promoting >>log
while [ -e slow-promotion ]; do sleep 0.1; done
touch primary; echo promoted >>log`
const DEMOTE = `[ "$LOCKKEEPER_REASON" != start ] || exec rm -f primary
echo "demoting $LOCKKEEPER_VALUE $LOCKKEEPER_TOKEN" >&2 || exit; echo "$LOCKKEEPER_REASON" >>log
while [ -e slow-demotion ]; do sleep 0.1; done
if [ -e broken ]; then echo broken >>log; exit 1; fi
rm -f primary; echo demoted >>log`

type HostCondition = 'slow-promotion' | 'slow-demotion' | 'broken'

/** A folder that stands for a host. Its hooks keep a log, and files make them wait or fail, except in the demotion at the start. */
export class HookedHost implements AsyncDisposable {
  readonly folder: string
  /** The name of its election or lock. */
  readonly name: string
  /** A shell runs this line to start `lockkeeper` with its arguments. */
  launcher = 'exec "$NODE" "$MAIN" "$@"'
  readonly #programs: Program[] = []

  constructor(parent: string) {
    this.folder = mkdtempSync(join(parent, 'host-'))
    this.name = basename(this.folder)
    writeFileSync(join(this.folder, 'log'), '')
  }

  get isPrimary(): boolean {
    return existsSync(join(this.folder, 'primary'))
  }

  get log(): string {
    return readFileSync(join(this.folder, 'log'), 'utf8').trim().replaceAll('\n', ' ')
  }

  sidecar(...more: string[]): Program {
    return this.#start(
      'elect',
      this.name,
      'me',
      '--forever',
      '--lock-delay=0s',
      '--on-elected',
      PROMOTE,
      '--on-lost',
      DEMOTE,
      ...more,
    )
  }

  lock(...more: string[]): Program {
    return this.#start(
      'lock',
      this.name,
      '--on-lost',
      DEMOTE,
      ...more,
      '--',
      'sh',
      '-c',
      `${PROMOTE}; sleep 100`,
    )
  }

  begin(condition: HostCondition): void {
    writeFileSync(join(this.folder, condition), '')
  }

  recover(): void {
    for (const file of ['broken', 'slow-promotion', 'slow-demotion'])
      rmSync(join(this.folder, file), { force: true })
  }

  logs(pattern: RegExp): Promise<void> {
    return this.#until(pattern, () => this.log)
  }

  /** Waits for the stderr of its programs. */
  says(pattern: RegExp): Promise<void> {
    return this.#until(pattern, () => this.#stderr)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.recover()
    for (const program of this.#programs) program.signal('SIGKILL')
    await Promise.all(this.#programs.map((program) => program.ended()))
  }

  get #stderr(): string {
    return this.#programs.map(({ stderr }) => stderr).join('')
  }

  async #until(pattern: RegExp, read: () => string): Promise<void> {
    await eventually(`${pattern}`, SOON_MS, () => pattern.test(read()) || undefined).catch((error) => {
      throw new Error(`${error}; log: ${this.log}; stderr: ${this.#stderr}`)
    })
  }

  #start(...args: string[]): Program {
    const options = { cwd: this.folder, env: { NODE: process.execPath, MAIN } }
    const program = new Program('sh', ['-c', `ulimit -c 0; ${this.launcher}`, 'sh', ...args], options)
    this.#programs.push(program)
    return program
  }
}
