import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { RECORDED, ROOT, releases } from './recordings.js'
import { surfaceOfBuild } from './surface/surface.js'

for (const release of releases())
  describe(`a program that was written against release ${release}`, () => {
    it('finds every message, field and method of its contract, with the same number and type', () => {
      const against = join(RECORDED, release, 'contract.binpb')
      const { status, stdout, stderr, error } = spawnSync(
        join(ROOT, 'node_modules/.bin/buf'),
        ['breaking', '--against', against],
        { cwd: join(ROOT, 'src/protocol'), encoding: 'utf8' },
      )
      assert.equal(status, 0, error ?? stdout + stderr)
    })

    it('finds every export, type, command, flag, exit code, JSON key, setting and metric', async () => {
      const recorded = readFileSync(join(RECORDED, release, 'surface.txt'), 'utf8')
        .trim()
        .split('\n')
      const present = await surfaceOfBuild((name) => recorded.includes(name))
      const lost = recorded.filter((line) => !present.has(line))
      assert.ok(lost.length === 0, `these are gone; add and deprecate instead:\n${lost.join('\n')}`)
    })
  })
