import { copyFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'
import { createProgram } from '../../../src/cli/program.js'
import { bundle } from './bundle.js'
import { manualPage } from './man.js'
import { clientManifest, entryPoints, own } from './manifest.js'
import { bundlePrograms } from './programs.js'
import { copyTypes } from './types.js'

/**
 * The last step of `npm run build`. Makes the bundles of the programs, the manual page, and the package `lockkeeper-client`: the
 * `exports` of package.json, with their libraries inside, for ES modules and for CommonJS.
 */

const TARGET = 'dist/packages/client'
const PROGRAMS = 'dist/programs'

function writeTypes(directory: string): void {
  for (const { name, file } of entryPoints) {
    const module = posix.relative('dist', file)
    copyTypes('dist', directory, module.replace(/\.js$/, '.d.ts'))
    const path = posix.relative(posix.dirname(name), module)
    writeFileSync(`${directory}/${name}.d.ts`, `export * from './${path}'\n`)
  }
}

/** Returns the folders of the libraries that these files belong to. */
function librariesOf(inputs: readonly string[]): string[] {
  const libraries = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [])
  return [...new Set(libraries)].sort()
}

function licensesOf(libraries: readonly string[]): string {
  return libraries
    .map((directory) => {
      const file = readdirSync(directory).find((name) => /^licen[cs]e/i.test(name))
      const { name, license } = JSON.parse(readFileSync(`${directory}/package.json`, 'utf8'))
      return `${name} (${license})\n\n${file === undefined ? '' : readFileSync(`${directory}/${file}`, 'utf8')}`
    })
    .join(`\n${'-'.repeat(80)}\n\n`)
}

function writeManifest(directory: string, manifest: object): void {
  writeFileSync(`${directory}/package.json`, `${JSON.stringify(manifest, undefined, 2)}\n`)
}

for (const directory of [TARGET, PROGRAMS]) rmSync(directory, { recursive: true, force: true })
const [inputs, programInputs] = await Promise.all([bundle(TARGET), bundlePrograms(PROGRAMS)])
const pageInputs = Object.keys(JSON.parse(readFileSync('dist/page.meta.json', 'utf8')).inputs)
const bundled = { client: librariesOf(inputs), programs: librariesOf([...programInputs, ...pageInputs]) }
// The SBOMs of a release are made from this list.
writeFileSync('dist/bundled.json', JSON.stringify(bundled))
writeFileSync(`${PROGRAMS}/THIRD-PARTY-LICENSES`, licensesOf(bundled.programs))
writeTypes(`${TARGET}/esm`)
writeTypes(`${TARGET}/cjs`)
writeManifest(TARGET, clientManifest)
writeManifest(`${TARGET}/cjs`, { type: 'commonjs' })
cpSync('clients/sql', `${TARGET}/clients/sql`, { recursive: true })
copyFileSync('LICENSE', `${TARGET}/LICENSE`)
copyFileSync('scripts/build/package/README.md', `${TARGET}/README.md`)
writeFileSync(`${TARGET}/THIRD-PARTY-LICENSES`, licensesOf(bundled.client))
writeFileSync('dist/lockkeeper.1', manualPage(createProgram([]), own.version))
