import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'
import { MAIN } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SHOWN_MS_MAX = 60_000

/** The command `lockkeeper`, for a shell. */
export const LOCKKEEPER = `'${process.execPath}' '${MAIN}'`

/** A shell script in a pseudo-terminal of 80 columns, by script(1) of util-linux. */
export class Terminal implements Disposable {
  text = ''
  readonly #child: ChildProcessWithoutNullStreams

  constructor(script: string) {
    this.#child = spawn('script', ['-qfc', `stty cols 80 rows 24; ${script}`, '/dev/null'], {
      env: { ...process.env, SHELL: '/bin/sh', TERM: 'xterm' },
    })
    reaper.watch(this.#child)
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.text += text.replaceAll('\r', '')
    })
  }

  type(keys: string): void {
    this.#child.stdin.write(keys)
  }

  /** Resolves with the match, as soon as there is one. */
  async shows(pattern: RegExp): Promise<RegExpExecArray> {
    try {
      return await eventually(`${pattern} is shown`, SHOWN_MS_MAX, () => pattern.exec(this.text) ?? undefined)
    } catch (error) {
      throw new Error(`${error}; the terminal shows:\n${this.text}`)
    }
  }

  /** Hangs up. */
  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL')
  }
}
