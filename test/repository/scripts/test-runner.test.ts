import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { filesAt, sourcesSufficientFor } from '../../../scripts/test-runner/choice.js'
import { declarationsIn } from '../../../scripts/test-runner/declarations.js'
import { longestFirst, readDurations, writeDurations } from '../../../scripts/test-runner/durations.js'
import { countTests, type Job, runJob } from '../../../scripts/test-runner/job.js'
import { jobsOf } from '../../../scripts/test-runner/plan.js'
import { runAll } from '../../../scripts/test-runner/pool.js'
import { conclusion, leftToFullRun } from '../../../scripts/test-runner/report.js'
import { testFiles, tierOf } from '../../../scripts/test-runner/tiers.js'

const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-runner-'))
after(() => rmSync(directory, { recursive: true }))

function runFile(source: string, ...before: string[]) {
  const file = join(directory, 'a.test.mjs')
  writeFileSync(file, `import { describe, it } from 'node:test'\n${source}`)
  const command = [process.execPath, '--test-reporter=spec', ...before, file] as const
  const job = {
    name: 'a',
    part: 'a',
    command,
    env: { NODE_TEST_CONTEXT: undefined, FULL: undefined },
    count: countTests,
  }
  return runJob(job, join(directory, 'log'))
}

describe('the test runner', () => {
  it('fails in CI if a test or a whole suite is skipped, and only reports that elsewhere', async () => {
    const result = await runFile(`
      it('a', () => {})
      it('b', { skip: 'needs b' }, () => {})
      describe('c', { skip: 'needs c' }, () => it('d', () => {}))`)
    assert.deepEqual(conclusion([result], false), { line: '1 passed, 0 failed, 2 skipped', hasPassed: true })
    assert.deepEqual(conclusion([result], true), { line: '1 passed, 2 failed', hasPassed: false })
  })

  it('counts the tests that are left to the full run, and does not fail because of them', async () => {
    const result = await runFile(`
      import { fullTest } from '${new URL('../../support/full-run.js', import.meta.url)}'
      fullTest('a', () => { throw new Error('no') })`)
    assert.deepEqual(leftToFullRun([result], ['cluster/b'], true).slice(2), [
      '  1 of a',
      '  all of test/cluster/b.test.ts',
    ])
    assert.equal(conclusion([result], true).hasPassed, true)
  })

  it('reads the declarations in the first line of a file, and refuses unknown ones', () => {
    assert.deepEqual(declarationsIn('a', '// runner: own-process, full-only\n'), ['own-process', 'full-only'])
    assert.deepEqual(declarationsIn('a', 'process.env.A = 1'), [])
    assert.throws(() => declarationsIn('a', '// runner: saok'), /a declares "saok"/)
  })

  it('fails if a test fails, a file does not load, or a program is missing', async () => {
    const missing = { name: 'a', part: 'a', command: [join(directory, 'missing')] as const }
    const results = [
      await runFile(`it('a', () => { throw new Error('no') })`),
      await runFile(`import 'missing'`),
      await runJob(missing, join(directory, 'log')),
    ]
    assert.deepEqual(conclusion(results, false), { line: '0 passed, 3 failed', hasPassed: false })
  })

  it('keeps the hooks of files in one process apart, and fails if one of them does not load', async () => {
    const other = join(directory, 'other.test.mjs')
    writeFileSync(
      other,
      `import { before, after, it } from 'node:test'
      before(() => { process.isOpen = true })
      after(() => { process.isOpen = false })
      it('a', () => { if (!process.isOpen) throw new Error('closed') })`,
    )
    const runBoth = async (source: string) =>
      conclusion([await runFile(source, 'dist/scripts/test-runner/together.js', other)], true).line
    assert.equal(
      await runBoth(`it('b', () => { if (process.isOpen) throw new Error('open') })`),
      '2 passed, 0 failed',
    )
    assert.equal(await runBoth(`import 'missing'`), '1 passed, 1 failed')
  })

  it('finds test files by their source path or their folder', () => {
    assert.deepEqual(filesAt('./test/unit/machine/claims.test.ts'), ['unit/machine/claims'])
    assert.deepEqual(filesAt('test/repository/scripts/'), [
      'repository/scripts/launcher',
      'repository/scripts/maven-group',
      'repository/scripts/test-runner',
      'repository/scripts/tools',
    ])
    assert.deepEqual(filesAt('test/repository/script'), [])
  })

  it('builds everything only for files that can run more than they import', async () => {
    const sources = await sourcesSufficientFor(['unit/client/lease'])
    assert.ok(sources.includes('test/unit/client/lease.test.ts') && !sources.includes('src/cli/main.ts'))
    for (const file of ['cluster/failures/failover-timing', 'releases/bundles', 'unit/cli/start'])
      assert.equal(await sourcesSufficientFor(['unit/machine/claims', file]), undefined, file)
  })

  it('runs each file of a tier once in the full run, at its full length', () => {
    for (const tier of new Set(testFiles().map(tierOf))) {
      const jobs = jobsOf(tier, true).filter(({ env }) => env?.FULL)
      const planned = jobs.flatMap(({ command }) => command.filter((word) => word.endsWith('.test.js')))
      const files = testFiles().filter((file) => tierOf(file) === tier)
      assert.deepEqual(planned.sort(), files.map((file) => `dist/test/${file}.test.js`).sort())
    }
  })

  it('leaves a file out of the gate if it declares that', () => {
    const isInGate = (file: string) =>
      jobsOf(tierOf(file), false).some(({ command }) => command.includes(`dist/test/${file}.test.js`))
    assert.deepEqual(['cluster/large-state/growth', 'cluster/memory/many-results'].map(isInGate), [
      false,
      true,
    ])
  })

  it('has at most twelve folders, and the full run and the gate leave none of their tests out', () => {
    const folders = readdirSync('test', { withFileTypes: true }).filter((entry) => entry.isDirectory())
    assert.ok(folders.length <= 12, folders.map(({ name }) => name).join())
    const all = /full .*\)\s+tiers\+=\((.*)\)/.exec(readFileSync('scripts/test', 'utf8'))![1]!.split(' ')
    assert.deepEqual([...new Set(testFiles().map(tierOf))].sort(), all.toSorted())
    const gate = readFileSync('.ci/run', 'utf8').match(/(?<=\.\/scripts\/test )[a-z ]+(?= --install)/g)!
    assert.deepEqual(gate.join(' ').split(' ').sort(), all.toSorted())
  })

  it('starts the longest job first by the last complete run, and a new one before all', async () => {
    const file = join(directory, 'durations.json')
    const passed = { ...(await runFile(`it('a', () => {})`)), seconds: 30 }
    const failed = { ...passed, job: { ...passed.job, name: 'b' }, failed: 1, seconds: 1 }
    writeDurations(file, { a: 5, b: 20, c: 10 }, [passed, failed])
    const jobs = ['c', 'b', 'a', 'new'].map((name) => ({ name }) as Job)
    const order = longestFirst(jobs, readDurations(join(directory, 'missing'), file))
    assert.deepEqual(
      order.map(({ name }) => name),
      ['new', 'a', 'b', 'c'],
    )
  })

  it('runs jobs side by side, except for those that must be alone', async () => {
    const jobs = ['alone', 'a', 'b', 'c'].map((name) => ({ name, isAlone: name === 'alone' }) as Job)
    const seen: string[] = []
    let running = 0
    await runAll(jobs, 2, async ({ name }) => {
      seen.push(`${name} ${++running}`)
      await nextTurn()
      running--
    })
    assert.deepEqual(seen, ['a 1', 'b 2', 'c 2', 'alone 1'])
  })

  it('adds one job from the end of the queue, only while the machine has room', async () => {
    const jobs = ['a', 'b', 'c', 'd'].map((name) => ({ name }) as Job)
    const answers = [false, true, true, false, false]
    const seen: string[] = []
    const run = async ({ name }: Job) => {
      seen.push(name)
      while (name === 'a' && answers.length > 0) await nextTurn()
      seen.push(`/${name}`)
    }
    await runAll(jobs, 1, run, () => nextTurn(answers.shift() ?? false))
    assert.equal(seen.join(' '), 'a d /d c /c /a b /b')
  })
})
