/** Builds what the test files and folders in its arguments need, and runs them. */
import { spawnSync } from 'node:child_process'
import { build } from 'esbuild'
import { filesAt, sourcesSufficientFor } from './choice.js'
import { isolateEnvironment } from './environment.js'
import { declares, runsAlone, tierOf, usesOtherPrograms } from './tiers.js'

/** scripts/test empties it. It is next to `dist`, because modules find files relative to themselves. */
const MODULES = 'dist-modules'
const USAGE_ERROR = 64

const chosen = [...new Set(process.argv.slice(2).flatMap(existingFilesAt))]
const tiers = [...new Set(chosen.map(tierOf))]
// esbuild has printed the error.
const sources = await sourcesSufficientFor(chosen).catch(() => process.exit(1))
const folder = sources === undefined ? 'dist' : MODULES
if (tiers.some(usesOtherPrograms)) prepare('scripts/install', 'benchmarks', 'integrations')
if (sources === undefined) prepare('npm', 'run', '--silent', 'build:tests')
else await build({ entryPoints: sources, outbase: '.', outdir: MODULES, target: 'es2025', sourcemap: true })

isolateEnvironment()
for (const tier of tiers) {
  const files = chosen.filter((file) => tierOf(file) === tier)
  const options = ['--enable-source-maps', '--test', '--test-reporter=spec']
  if (files.some(runsAlone)) options.push('--test-concurrency=1')
  const paths = files.map((file) => `${folder}/test/${file}.test.js`)
  if (spawnSync('node', [...options, ...paths], { stdio: 'inherit' }).status !== 0) process.exitCode = 1
}

function existingFilesAt(path: string): string[] {
  const found = filesAt(path)
  // A folder runs what the gate would run, unless that is nothing.
  const inGate = found.filter((file) => !declares(file, 'full-only'))
  if (found.length > 0) return process.env.FULL || inGate.length === 0 ? found : inGate
  console.error(`test: ${path} is not a tier, a file test/….test.ts, or a folder with such files`)
  process.exit(USAGE_ERROR)
}

function prepare(program: string, ...args: readonly string[]): void {
  // An empty value keeps the build out of a coverage report.
  const env = { ...process.env, NODE_V8_COVERAGE: '' }
  if (spawnSync(program, args, { stdio: 'inherit', env }).status !== 0) process.exit(1)
}
