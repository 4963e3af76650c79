import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { Command } from 'commander'
import { transformSync } from 'esbuild'
import { testFiles } from '../../../scripts/test-runner/tiers.js'
import { wholeNumber } from '../../../src/cli/parsers.js'
import { sampleMutants } from './mutants.js'

/** Each folder is tried against its own tests of the default tier. A higher tier may kill what survives these. */
const TESTS: Readonly<Record<string, RegExp>> = {
  raft: /^unit\/raft\//,
  'src/storage/log': /^unit\/(storage\/|cluster\/recovery\/verify-disk)/,
  'src/machine/claims': /^unit\/machine\/|^releases\/logs/,
}
/** A mutant that makes a file of tests hang is killed. */
const CPU_SECONDS_MAX = 20
const FILE_MS_MAX = 180_000

const { count, seed, only } = new Command('npm run mutate --')
  .description('Changes the source in small ways, in a copy, and lists the changes that no test notices.')
  .option('--count <n>', 'the size of the sample', wholeNumber(1, 100_000), 300)
  .option('--seed <n>', 'chooses the sample', wholeNumber(0, 2 ** 31), 1)
  .option(
    '--only <text...>',
    'try only those of the sample that contain one of these, such as raft/log.ts:42',
    [],
  )
  .parse()
  .opts()

const copy = mkdtempSync(join(tmpdir(), 'lockkeeper-mutants-'))
process.on('exit', () => rmSync(copy, { recursive: true }))
for (const path of ['package.json', 'dist'])
  cpSync(path, join(copy, path), { recursive: true, filter: (from) => !from.endsWith('test-logs') })
for (const path of ['node_modules', 'src', 'test']) symlinkSync(resolve(path), join(copy, path))

function fails(file: string): boolean {
  const script = `ulimit -c 0; ulimit -t ${CPU_SECONDS_MAX}; exec "$0" dist/test/${file}.test.js`
  const env = { ...process.env, TMPDIR: copy, NODE_EXTRA_CA_CERTS: '' }
  return (
    spawnSync('sh', ['-c', script, process.execPath], {
      cwd: copy,
      env,
      stdio: 'ignore',
      timeout: FILE_MS_MAX,
    }).status !== 0
  )
}

/** Returns the files with the fastest first. Throws if one fails without a mutant, because it would kill them all. */
function soundTests(pattern: RegExp): string[] {
  const timed = testFiles()
    .filter((file) => pattern.test(file))
    .map((file) => {
      const beganMs = performance.now()
      if (fails(file)) throw new Error(`test/${file}.test.ts fails without a mutant`)
      return { file, ms: performance.now() - beganMs }
    })
  return timed.sort((a, b) => a.ms - b.ms).map(({ file }) => file)
}

const sample = await sampleMutants(Object.keys(TESTS), count, seed)
const mutants = sample.filter(
  ({ description }) => only.length === 0 || only.some((text) => description.includes(text)),
)
const tests: Record<string, string[]> = {}
let survivors = 0
for (const { path, description, source } of mutants) {
  const folder = dirname(path)
  const compiled = join(copy, 'dist', path.replace(/ts$/, 'js'))
  tests[folder] ??= soundTests(TESTS[folder]!)
  const original = readFileSync(compiled)
  writeFileSync(compiled, transformSync(source, { loader: 'ts', target: 'es2025' }).code)
  const killer = tests[folder].find(fails)
  writeFileSync(compiled, original)
  // The next mutant is close by, so the same file is likely to kill it.
  if (killer !== undefined) tests[folder] = [...new Set([killer, ...tests[folder]])]
  else survivors++
  console.log(`${killer === undefined ? 'SURVIVED' : 'killed  '} ${description}`)
}
console.log(`${survivors} of ${mutants.length} mutants have survived.`)
