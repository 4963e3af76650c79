// runner: own-process

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { lastRelease, RECORDED, ROOT } from './recordings.js'
import { assertRemovalsAnnounced, recordedSurface } from './surface/removals.js'
import { surfaceOfBuild } from './surface/surface.js'

describe(`a program that was written against release ${lastRelease()}`, () => {
  it('finds every message, field and method of its contract, with the same number and type', () => {
    const against = join(RECORDED, lastRelease(), 'contract.binpb')
    const { status, stdout, stderr, error } = spawnSync(
      join(ROOT, 'node_modules/.bin/buf'),
      ['breaking', '--against', against],
      { cwd: join(ROOT, 'src/protocol'), encoding: 'utf8' },
    )
    assert.equal(status, 0, error ?? stdout + stderr)
  })

  it('finds every export, type, command, flag, exit code, JSON key, setting and metric, or a step in the changelog', async () => {
    const recorded = recordedSurface('surface.txt')
    assertRemovalsAnnounced(recorded, await surfaceOfBuild(recorded))
  })
})
