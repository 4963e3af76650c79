import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { shell } from '../../clients/tools.js'
import type { ReleasedBuild } from '../../support/harness/released-build.js'
import { installPackage } from '../packed.js'

export const PAYOUT_EVERY_MS = 10_000
export const KEY_MINUTES = 8

type Edits = readonly (readonly [from: string | RegExp, to: string])[]

/** The shop's calendar is compressed, and nothing else. A key outlives the five minutes after which its alert fires. */
const COMPRESSED: Edits = [
  ["'0 2 * * *'", `'*/${PAYOUT_EVERY_MS / 1_000} * * * * *'`],
  ["every: '1d'", "every: '10s'"],
  ["ttl: '24h'", `ttl: '${KEY_MINUTES}m'`],
]

/** The folder of a user who has installed the packed package, and has copied the examples. */
export interface Installation {
  readonly project: string
  /** The program `lockkeeper`. */
  readonly main: string
}

/** With `earlier`, the shop has the client of that release, and does without what that lacks. */
export async function install(earlier?: ReleasedBuild): Promise<Installation> {
  const { project, main } = installPackage()
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  for (const name of ['express', 'pg'])
    symlinkSync(resolve('node_modules', name), join(project, 'node_modules', name))
  mkdirSync(join(project, 'bin'))
  symlinkSync(main, join(project, 'bin/lockkeeper'))
  cpSync('examples/shop', project, { recursive: true })
  edit(join(project, 'shop.ts'), [...COMPRESSED, ...(earlier ? withClientOf(earlier) : [])])
  edit(join(project, 'prune.sql'), [["interval '168 hours'", "interval '60 seconds'"]])
  await shell(
    `pip wheel --no-deps --wheel-dir "$project" ./python
    pip install --no-deps --target "$project"/python "$project"/*.whl
    cp examples/fastapi_shop.py "$project"
    go -C examples/service build -ldflags=-w -o "$project" .`,
    { project },
  )
  return { project, main }
}

function withClientOf({ directory }: ReleasedBuild): Edits {
  return [
    ["from 'lockkeeper'", `from '${directory}/dist/src/client/index.js'`],
    ["from 'lockkeeper/guards'", `from '${directory}/dist/src/client/guards/index.js'`],
    [/ {2}describe: .*\n/g, ''],
    [/finishMs: [^,]*, /g, ''],
    ['strict: false, ', ''],
    ['transfer, { ', 'transfer, { strict: true, '],
    ['{ due }: ScheduledRun', `{ due = new Date(Date.now() - (Date.now() % ${PAYOUT_EVERY_MS})) }`],
  ]
}

function edit(file: string, edits: Edits): void {
  let text = readFileSync(file, 'utf8')
  for (const [from, to] of edits) {
    const edited = text.replaceAll(from, to)
    assert.notEqual(edited, text, `${file} no longer has ${from}`)
    text = edited
  }
  writeFileSync(file, text)
}
