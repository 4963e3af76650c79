import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { RevokeCertificates } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { machineWith, outcome } from './commands.js'

function revoke(
  selector: string,
  ifRevision = 0,
  rest: Partial<RevokeCertificates> = {},
): RevokeCertificates {
  return {
    op: 'revokeCertificates',
    selector,
    ifRevision,
    note: '',
    undo: false,
    shown: [],
    by: DEFAULT_PRINCIPAL,
    ...rest,
  }
}

function outcomesOf(...commands: RevokeCertificates[]): string[] {
  return machineWith(0, 5).apply({ at: 1_000, commands }).replies.map(outcome)
}

describe('a revocation', () => {
  it('leaves one of two administrators who revoke each other', () => {
    const [ann, bob] = [{ shown: ['name:ann'] }, { shown: ['name:bob'] }]
    assert.deepEqual(
      outcomesOf(revoke('name:ann', 0, ann), revoke('name:bob', 0, ann), revoke('name:ann', 1, bob)),
      ['INVALID', 'accepted', 'PERMISSION_DENIED'],
    )
  })

  it('is not undone by a late copy of an earlier command', () => {
    const undo = revoke('name:bob', 1, { undo: true })
    assert.equal(outcomesOf(revoke('name:bob'), undo, revoke('name:bob', 2), undo).at(-1), 'BUSY')
  })

  it('is refused if its selector could match nothing', () => {
    for (const selector of ['bob', 'name:', 'node:03', 'node:1003', 'key:abc', `key:${'A'.repeat(64)}`])
      assert.deepEqual(outcomesOf(revoke(selector)), ['INVALID'], selector)
  })

  it('of a node is accepted at the limit, so that the node can be removed', () => {
    const names = Array.from({ length: LIMITS.revocationsMax + 1 }, (_, k) => revoke(`name:${k}`, k))
    assert.deepEqual(outcomesOf(...names, revoke('node:3', LIMITS.revocationsMax)).slice(-3), [
      'accepted',
      'LIMIT',
      'accepted',
    ])
  })
})

it('a revocation names a node of another cluster from level 6 on', () => {
  const entry = { at: 1_000, commands: [revoke('node:4@orders')] }
  assert.deepEqual(
    [5, 6].map((level) => machineWith(0, level).apply(entry).replies[0]!.kind),
    ['refused', 'accepted'],
  )
})
