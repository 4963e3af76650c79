import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { announcedNames, unannouncedRemovals } from './surface/removals.js'

const PRESENT = [
  'lockkeeper Held.token: number',
  'command lockkeeper once: --strict without a value',
  'lockkeeper.Keeper.once: keyword strict',
  'lockkeeper.Once: public lockkeeper.Once strict()',
]

describe('a line that has left the surface', () => {
  for (const [line, name] of Object.entries({
    'lockkeeper Held.seats<0>: number': 'seats',
    'lockkeeper Duty.ttlMs: number': 'Duty',
    'lockkeeper Held.token: string': 'token',
    'command lockkeeper queue list: --json without a value': 'queue',
    'command lockkeeper once: --at-most-once without a value': '--at-most-once',
    'lockkeeper.Keeper.once: keyword at_most_once': 'at_most_once',
    'lockkeeper.Keeper.once: ttl may be left out': 'ttl',
    'lockkeeper.Once: public lockkeeper.Once label(java.lang.String)': 'label',
  }))
    it(`is accepted only if the changelog names ${name}`, () => {
      const others = line.split(/[^\w-]+/).filter((word) => word !== name)
      assert.deepEqual(unannouncedRemovals([line, ...PRESENT], PRESENT, new Set(others)), [line])
      assert.deepEqual(unannouncedRemovals([line, ...PRESENT], PRESENT, new Set([name])), [])
    })

  it('is announced only in backticks, and only since the last release', () => {
    const changelog = '# Changelog\n\n## 0.10.0\n\n`lock.seats` and queue\n\n## 0.9.0\n\n`restMs`\n'
    assert.deepEqual([...announcedNames(changelog, '0.9.0')], ['lock', 'seats'])
  })
})
