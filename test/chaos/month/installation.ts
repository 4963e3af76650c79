import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { shell } from '../../clients/tools.js'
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

/** A deployment ends the process in the middle of its payments. */
const PLANTED_BUG: Edits = [[/^releaseOnShutdown\(.*/gm, "process.once('SIGTERM', () => process.exit())"]]

/** The folder of a user who has installed the packed package, and has copied the examples. */
export interface Installation {
  readonly project: string
  /** The program `lockkeeper`. */
  readonly main: string
}

export async function install(plantedBug = false): Promise<Installation> {
  const { project, main } = installPackage()
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  for (const name of ['express', 'pg'])
    symlinkSync(resolve('node_modules', name), join(project, 'node_modules', name))
  mkdirSync(join(project, 'bin'))
  symlinkSync(main, join(project, 'bin/lockkeeper'))
  cpSync('examples/shop', project, { recursive: true })
  edit(join(project, 'shop.ts'), [...COMPRESSED, ...(plantedBug ? PLANTED_BUG : [])])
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

function edit(file: string, edits: Edits): void {
  let text = readFileSync(file, 'utf8')
  for (const [from, to] of edits) {
    const edited = text.replaceAll(from, to)
    assert.notEqual(edited, text, `${file} no longer has ${from}`)
    text = edited
  }
  writeFileSync(file, text)
}
