import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Program } from '../../support/harness/program.js'
import { ScenarioRunner } from '../../unit/raft/scenario-runner.js'
import { PLANTED_BUGS } from './planted-bugs.js'
import { DEFAULT_SEARCHES } from './searches.js'

const explore = (...args: string[]) =>
  new Program(process.execPath, ['dist/test/checkers/explore/main.js', ...args]).ended(600_000)

describe('the search of Raft', () => {
  for (const [name, { search, breaks }] of Object.entries(PLANTED_BUGS))
    it(`finds the planted bug ${name}`, async () => {
      assert.ok(search in DEFAULT_SEARCHES)
      const { code, stdout, stderr } = await explore(search, '--plant', name)
      assert.equal(code, 1, stdout + stderr)
      assert.match(/^This story breaks a rule: .*/m.exec(stdout)![0], breaks)
      assert.match(stdout, /^(> logs|# InvariantError)/m, 'a whole cluster plays the story to its end')
    })

  it('prints a story that is a scenario, in which the real code confirms no stale read', async () => {
    const { stdout } = await explore('reads', '--plant', 'reads-without-majority')
    const runner = new ScenarioRunner()
    const played = stdout.match(/(?<=^> ).*/gm)!.flatMap((command) => runner.perform(command))
    assert.match(stdout, /^1 read 1: 1$/m)
    assert.ok(played.some((line) => /^[23] commits 2\/2$/.test(line)))
    assert.equal(played.includes('1 read 1: 1'), false)
  })

  it('does not pass if it is cut short', async () => {
    const { code, stdout } = await explore('reads', '--states', '100')
    assert.equal(code, 2)
    assert.match(stdout, /^reads: cut short;.*^0 passed, 1 failed$/ms)
  })
})
