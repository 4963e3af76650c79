// runner: own-process

import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { ScenarioRunner } from './scenario-runner.js'

/**
 * The scenarios are read from the sources. With REWRITE=1 the new output is written there, to be reviewed as a diff.
 */
const FOLDER = fileURLToPath(new URL('../../../../test/unit/raft/scenarios', import.meta.url))

/** Runs the commands (`> …`) and replaces the output below each of them. Prose and blank lines stay. */
function rerun(script: string): string {
  const runner = new ScenarioRunner()
  const lines: string[] = []
  let afterCommand = false
  for (const line of script.split('\n')) {
    if (line.startsWith('> ')) lines.push(line, ...runner.perform(line.slice(2)))
    else if (!afterCommand || line === '' || line.startsWith('# ')) lines.push(line)
    afterCommand = line.startsWith('> ') || (afterCommand && line !== '' && !line.startsWith('# '))
  }
  return lines.join('\n')
}

describe('scenarios', () => {
  for (const name of readdirSync(FOLDER).filter((file) => file.endsWith('.txt'))) {
    it(name.replace('.txt', '').replaceAll('_', ' '), () => {
      const script = readFileSync(join(FOLDER, name), 'utf8')
      const actual = rerun(script)
      if (process.env.REWRITE === '1') writeFileSync(join(FOLDER, name), actual)
      else assert.equal(actual, script)
    })
  }
})
