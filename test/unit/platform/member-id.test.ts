import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { memberName, parseMember } from '../../../src/platform/member-id.js'

const MEMBERS = [3, 999, 1_003, 2_003, 64_999]

describe('a member', () => {
  it('is shown as the number of its node, with its incarnation if the node was repaired', () => {
    assert.deepEqual(MEMBERS.map(memberName), ['3', '999', '3#1', '3#2', '999#64'])
  })

  it('is found by the name that is shown, and by its id', () => {
    for (const member of MEMBERS) {
      assert.equal(parseMember(memberName(member)), member)
      assert.equal(parseMember(String(member)), member)
    }
  })

  it('is not found by any other text', () => {
    for (const text of [
      '',
      '0',
      '03',
      '1000',
      '65001',
      '99999',
      '3#',
      '3#0',
      '3#65',
      '#1',
      '1003#1',
      '-3',
      'x',
    ])
      assert.equal(parseMember(text), undefined, text)
  })
})
