import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { membersText } from '../../../src/cli/commands/members.js'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { assertIncarnation } from '../../../src/cli/members.js'

const member = (id: number, matchIndex: number, voter = true, connected = true) => {
  const host = `10.0.0.${id % 1_000}`
  return { id, peerAddress: `${host}:7201`, clientAddress: `${host}:7101`, voter, matchIndex, connected }
}
const SEEN = {
  clusterId: 'three',
  leaderId: 1,
  lastIndex: 90,
  members: [member(1, 90), member(2_002, 88), member(4, 0, false, false)],
  changing: false,
}

describe('lockkeeper members', () => {
  it('shows the role, the lag and the connection of each node', () => {
    assert.equal(
      membersText(SEEN),
      [
        'NODE  ROLE     PEER ADDRESS   CLIENT ADDRESS  LAG  CONNECTED',
        '   1  leader   10.0.0.1:7201  10.0.0.1:7101     0  yes',
        ' 2#2  voter    10.0.0.2:7201  10.0.0.2:7101     2  yes',
        '   4  learner  10.0.0.4:7201  10.0.0.4:7101    90  no',
      ].join('\n'),
    )
  })

  it('says that a change is in progress', () => {
    assert.match(membersText({ ...SEEN, changing: true }), /A change of the members is in progress\.$/)
  })
})

describe('a command for one member', () => {
  it('refuses an earlier incarnation of a node, and names the present one', () => {
    for (const id of [2, 1_002])
      assert.throws(() => assertIncarnation(SEEN, id), {
        exitCode: EXIT.usage,
        message: /^there is no member 2(#1)?: node 2 lost its disk, and rejoined as 2#2\. Use that instead$/,
      })
  })

  it('accepts a member, and a node that was never a member', () => {
    for (const id of [1, 2_002, 9]) assertIncarnation(SEEN, id)
  })
})
