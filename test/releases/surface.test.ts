// runner: own-process

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { before, describe, it } from 'node:test'
import { RECORDED, ROOT, releases } from './recordings.js'
import { surfaceOfBuild } from './surface/surface.js'

/** Release 0.6.0 did not export this symbol, so no program can use the member. It kept stubs of earlier programs from compiling. */
const UNNAMEABLE = 'lockkeeper Keeper.@FREE_AT_EXIT'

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

    const recorded = readFileSync(join(RECORDED, release, 'surface.txt'), 'utf8')
      .trim()
      .split('\n')
    let present: Awaited<ReturnType<typeof surfaceOfBuild>>
    before(async () => {
      present = await surfaceOfBuild((name) => recorded.includes(name))
    })

    it('finds every export, type, command, flag, exit code, JSON key, setting and metric', () => {
      const lost = recorded.filter((line) => !present.lines.has(line) && !line.startsWith(UNNAMEABLE))
      assert.ok(lost.length === 0, `these are gone; add and deprecate instead:\n${lost.join('\n')}`)
    })

    it('need not add a member to the options and mocks that it makes', () => {
      const paths = new Set(recorded.map((line) => line.split(': ')[0]!))
      const owners = new Set([...paths].flatMap((path) => /^(.*)\.[^.]*$/.exec(path)?.[1] ?? []))
      // It lists the calls of the contract: no value has this type.
      owners.delete('lockkeeper Reads')
      const added = present.required.filter(([path, owner]) => owners.has(owner) && !paths.has(path))
      assert.ok(added.length === 0, `make these optional:\n${added.map(([path]) => path).join('\n')}`)
    })
  })
