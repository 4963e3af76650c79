import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { currentLock, LockLostError } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'

describe('election.lead', () => {
  it('keeps leading after the work has returned, and campaigns again after a loss or a resignation', async () => {
    await using t = await testCluster({ nodes: 1 })
    const election = (await t.connect()).election('e')
    const [terms, errors] = [[], []]
    void election.lead(() => terms.push(currentLock()), {
      value: 'here',
      onError: (error) => errors.push(error),
    })
    await t.advance('3s')
    assert.deepEqual([terms.length, (await election.leader()).value], [1, 'here'])
    await t.expire(terms[0])
    await t.advance('7s')
    await terms[1].resign()
    await t.advance('2s')
    assert.deepEqual(
      terms.map(({ signal }) => signal.aborted),
      [true, true, false],
    )
    assert.ok(errors[0] instanceof LockLostError)
    assert.equal(errors[0].outcome, 'unknown')
  })

  it('neither campaigns again nor resigns before the work has ended', async () => {
    await using t = await testCluster({ nodes: 1 })
    const election = (await t.connect()).election('e')
    const stopping = new AbortController()
    const terms = []
    const work = (term) => new Promise((end) => terms.push({ term, end }))
    const ended = election.lead(work, { signal: stopping.signal })
    await t.advance('1s')
    await t.expire(terms[0].term)
    await t.advance('7s')
    assert.equal(terms.length, 1)
    terms[0].end()
    await t.advance('1s')
    stopping.abort()
    await t.advance('1s')
    assert.deepEqual([terms[1].term.signal.aborted, terms[1].term.isLeader], [true, true])
    terms[1].end()
    await ended
    assert.equal(await election.leader(), undefined)
  })

  it('resigns and rejects if the work fails without onError, and ends with its keeper', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect()
    const election = keeper.election('e')
    await assert.rejects(
      election.lead(() => assert.fail('broken')),
      /broken/,
    )
    assert.equal(await election.leader(), undefined)
    await assert.rejects(keeper.election('').lead(assert.fail), { code: 'INVALID' })
    await assert.rejects(election.lead('value'), { code: 'INVALID' })
    const campaigns = [election.lead(() => undefined), election.lead(() => undefined)]
    await t.advance('1s')
    await keeper.close()
    await Promise.all(campaigns)
  })
})
