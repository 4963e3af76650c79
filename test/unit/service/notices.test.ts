import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { NoticeKind, type SessionCredentials } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode, until } from './one-node.js'
import { PLAIN_CLAIM, PLAIN_RELEASE } from './plain.js'
import { acquire, KEEP_ALIVE, RawStream, tokenOf } from './raw-stream.js'

/** The notices that the stream has received, in order. */
function notices(stream: RawStream): string[] {
  return stream.frames.flatMap((frame) =>
    frame.notices.map(({ kind, token, note }) => `${NoticeKind[kind]} ${token} ${note}`),
  )
}

describe('a notice to a holder', () => {
  let node: OneNode
  let operator: SessionCredentials
  let seq = 0
  before(async () => {
    node = await OneNode.inline()
    operator = await node.openSession()
  })
  after(() => node.stop())

  async function force(name: string, note = 'by force'): Promise<void> {
    await node.call('forceRelease', { session: operator, slot: 1, seq: ++seq, name, token: 0, note })
  }

  async function askFor(name: string, note: string): Promise<void> {
    await node.call('requestRelease', { session: operator, slot: 1, seq: ++seq, name, token: 0, note })
  }

  it('goes to every stream of its session, each time, and to no other', async () => {
    const holder = await RawStream.attach(node.client)
    const second = await RawStream.attach(node.client, holder.session)
    const other = await RawStream.attach(node.client)
    const [a, b] = [
      tokenOf(await holder.answerTo(1, 1, acquire('a'))),
      tokenOf(await holder.answerTo(2, 1, acquire('b'))),
    ]
    await askFor('a', 'please')
    await askFor('a', 'now')
    await force('b')
    const all = [`RELEASE_REQUESTED ${a} please`, `RELEASE_REQUESTED ${a} now`, `LOST ${b} by force`]
    await until(() => notices(holder).length === 3 && notices(second).length === 3)
    assert.deepEqual([notices(holder), notices(second)], [all, all])
    assert.equal(await other.answerTo(1, 1, KEEP_ALIVE), 'renewed')
    assert.deepEqual(notices(other), [])
  })

  it('of a loss is repeated after the next welcome if no stream was attached', async () => {
    const away = await RawStream.attach(node.client)
    const [asked, lost] = [
      tokenOf(await away.answerTo(1, 1, acquire('asked'))),
      tokenOf(await away.answerTo(2, 1, acquire('lost'))),
    ]
    away.close()
    await away.end()
    await askFor('asked', 'please')
    await force('lost')
    for (const attempt of ['once', 'again']) {
      const back = await RawStream.attach(node.client, away.session)
      assert.equal(await back.answerTo(0, 1, KEEP_ALIVE), 'renewed')
      assert.deepEqual(notices(back), [`LOST ${lost} by force`], attempt)
      assert.equal(back.frames[1]?.notices.length, 1, 'before anything else')
      back.close()
    }
    assert.equal((await node.call('getName', { name: 'asked' })).name?.holders[0]?.token, asked)
  })

  it('is in each response to KeepAlive, for clients without a stream', async () => {
    const session = await node.openSession()
    const [asked, lost] = await Promise.all(
      ['unary asked', 'unary lost'].map(async (name, slot) => {
        const { token } = await node.call('acquire', { ...PLAIN_CLAIM, session, slot, seq: 1, names: [name] })
        return token
      }),
    )
    await askFor('unary asked', 'please')
    await force('unary lost')
    const loss = { kind: NoticeKind.LOST, token: lost, note: 'by force' }
    const request = { kind: NoticeKind.RELEASE_REQUESTED, token: asked, note: 'please' }
    for (const attempt of ['once', 'again'])
      assert.deepEqual((await node.call('keepAlive', { session })).notices, [loss, request], attempt)
    await node.call('release', { ...PLAIN_RELEASE, session, slot: 0, seq: 2, token: asked! })
    assert.deepEqual(
      (await node.call('keepAlive', { session })).notices,
      [loss],
      'one that is released is over',
    )
  })

  it('follows the grant that it is about, even if that is repeated later', async () => {
    const first = await RawStream.attach(node.client)
    await first.answerTo(1, 1, acquire('late'))
    const second = await RawStream.attach(node.client)
    second.ask(1, 1, acquire('late'))
    await until(async () => (await node.call('getName', { name: 'late' })).name?.waiterCount === 1)
    second.close()
    await second.end()
    await force('late')
    await force('late', 'once more')
    const back = await RawStream.attach(node.client, second.session)
    const token = tokenOf(await back.answerTo(1, 1, acquire('late')))
    // At the first loss, the client did not know the token yet.
    const notice = `LOST ${token} once more`
    await until(() => notices(back).length === 2)
    assert.deepEqual(notices(back), [notice, notice])
    const kinds = back.frames.flatMap((frame) => [
      ...frame.replies.map(() => 'grant'),
      ...frame.notices.map(() => 'loss'),
    ])
    assert.deepEqual(kinds, ['loss', 'grant', 'loss'])
  })
})
