import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { Program } from '../../../support/harness/program.js'
import type { CommandRow } from './table.js'
import { prepareWorkspace } from './workspace.js'

const ROW_MS_MAX = 120_000
const POLLS_MAX = 20

/** Runs the rows with the executable file `lockkeeper`, in an empty folder. `env` is added to the environment. */
export function commandsSuite(
  lockkeeper: string,
  rows: readonly CommandRow[],
  env: NodeJS.ProcessEnv = {},
): void {
  describe('every command succeeds', () => {
    let shell: TableShell
    before(async () => {
      const cwd = mkdtempSync(join(tmpdir(), 'lockkeeper-commands-'))
      shell = new TableShell(lockkeeper, cwd, { ...env, ...(await prepareWorkspace(cwd)) })
    })
    after(async () => {
      for (const name of ['printed', 'holders', 'nodes'] as const) await shell.stop(name)
      rmSync(shell.cwd, { recursive: true })
    })
    for (const row of rows) {
      it(row.run, async () => void (await shell.play(row)))
      const { json } = row
      if (json !== undefined)
        it(`${row.run} --json`, async () => {
          const output = await shell.play({ ...row, run: `${row.run} --json`, prints: json })
          for (const line of output.trim().split('\n')) assert.equal(typeof JSON.parse(line), 'object')
        })
    }
  })
}

class TableShell {
  readonly #running: Record<NonNullable<CommandRow['until']>, Program[]> = {
    printed: [],
    holders: [],
    nodes: [],
  }

  constructor(
    readonly lockkeeper: string,
    readonly cwd: string,
    readonly env: NodeJS.ProcessEnv,
  ) {}

  async play(row: CommandRow): Promise<string> {
    if (row.stops !== undefined) await this.stop(row.stops)
    if (row.removes !== undefined) rmSync(join(this.cwd, row.removes))
    const output = await (row.until === undefined ? this.#finish(row) : this.#begin(row, row.until))
    await this.stop('printed')
    assert.match(output, row.prints)
    Object.assign(this.env, row.prints.exec(output)!.groups)
    return output
  }

  async stop(name: NonNullable<CommandRow['until']>): Promise<void> {
    for (const program of this.#running[name].splice(0)) {
      program.signal('SIGTERM')
      await program.ended()
    }
  }

  async #begin(row: CommandRow, until: NonNullable<CommandRow['until']>): Promise<string> {
    const program = this.#start(row)
    this.#running[until].push(program)
    return (await program.line(row.prints)).text
  }

  async #finish(row: CommandRow, polls = 1): Promise<string> {
    await using program = this.#start(row)
    const { code, stdout, stderr } = await program.ended(ROW_MS_MAX)
    if (code !== 0 && row.isPolled && polls < POLLS_MAX) return await this.#finish(row, polls + 1)
    assert.equal(code, 0, stdout + stderr)
    return stdout
  }

  #start({ run }: CommandRow): Program {
    return new Program('/bin/sh', ['-c', `exec "$0" ${run}`, this.lockkeeper], this)
  }
}
