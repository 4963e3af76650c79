// runner: own-process

/** With REWRITE=1 the scenarios are recorded again: read the diff before you commit it. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { playScript } from './script.js'

const FOLDER = join(process.cwd(), 'test/unit/machine/scenarios')

describe('the scenarios', () => {
  for (const file of readdirSync(FOLDER)) {
    it(file.replace('.txt', '').replaceAll('_', ' '), () => {
      const path = join(FOLDER, file)
      const recorded = readFileSync(path, 'utf8')
      const played = playScript(recorded)
      if (process.env.REWRITE === '1') writeFileSync(path, played)
      else assert.equal(played, recorded)
    })
  }
})
