/** The archive that needs no Node.js: the npm package with its dependencies, the runtime, and a script that starts it. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { BUNDLED_DEPENDENCIES } from '../build/package/programs.js'
import { execute, packFolder, type ReleasePlan } from './release.js'
import { copyRuntimeModules } from './runtime-modules.js'

const NODE_MS_MAX = 120_000

export function archiveName(version: string): string {
  return `lockkeeper-${version}-${process.platform}-${process.arch}`
}

export async function packArchive(plan: ReleasePlan): Promise<void> {
  const name = archiveName(plan.version)
  const folder = join(plan.scratch, name)
  mkdirSync(folder)
  execute(['tar', '--strip-components=1', '-xzf', join(plan.out, `lockkeeper-${plan.version}.tgz`)], folder)
  rmSync(join(folder, 'dist/packages'), { recursive: true })
  copyRuntimeModules(folder)
  for (const bundled of BUNDLED_DEPENDENCIES)
    rmSync(join(folder, 'node_modules', bundled), { recursive: true })
  const addOns = join(folder, 'node_modules/classic-level/prebuilds')
  for (const platform of readdirSync(addOns))
    if (!platform.startsWith(process.platform) || !platform.includes(process.arch))
      rmSync(join(addOns, platform), { recursive: true })
  copyRuntime(join(folder, 'runtime'))
  cpSync('scripts/publishing/launcher', join(folder, 'lockkeeper'))
  cpSync('scripts/publishing/archive-readme.md', join(folder, 'README.md'))
  const warning = runtimeWarning(process.versions.node, readFileSync('Dockerfile', 'utf8'))
  if (warning !== undefined) console.warn(`release: warning: ${warning}`)
  await assertGrantsLock(join(folder, 'lockkeeper'))
  packFolder(plan, name)
}

/** The archive and the image of a release should run on the same line of Node.js. */
export function runtimeWarning(version: string, dockerfile: string): string | undefined {
  const major = /^ARG BASE=node:(\d+)/m.exec(dockerfile)?.[1]
  if (version.startsWith(`${major}.`)) return undefined
  return `the archive gets Node.js ${version}, but the image has Node.js ${major}; run scripts/release with that version.`
}

function copyRuntime(folder: string): void {
  const remedy = 'use a build from nodejs.org'
  const isShared = Object.entries(process.config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && value === true,
  )
  if (isShared) throw new Error(`${process.execPath} needs libraries that other machines may lack; ${remedy}`)
  const license = ['LICENSE', 'share/doc/nodejs/LICENSE']
    .map((path) => join(process.execPath, '../..', path))
    .find((path) => existsSync(path) && readFileSync(path, 'utf8').startsWith('Node.js'))
  if (license === undefined) throw new Error(`the licence of ${process.execPath} was not found; ${remedy}`)
  cpSync(process.execPath, join(folder, 'node'))
  cpSync(license, join(folder, 'LICENSE'), { dereference: true })
}

async function assertGrantsLock(lockkeeper: string): Promise<void> {
  const node = spawn(lockkeeper, ['dev', '--port', '0', '--temporary'], {
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: NODE_MS_MAX,
  })
  const errors = text(node.stderr)
  const ended = once(node, 'exit')
  try {
    for await (const line of createInterface(node.stdout)) {
      const address = /ready: clients at (\S+),/.exec(line)?.[1]
      if (address === undefined) continue
      execute([
        'env',
        '-i',
        lockkeeper,
        'lock',
        'a',
        '--connect',
        address,
        '--wait',
        '1m',
        '--',
        '/bin/sh',
        '-c',
        ':',
      ])
      return
    }
    throw new Error(`the node of the archive did not start: ${await errors}`)
  } finally {
    node.kill()
    await ended
  }
}
