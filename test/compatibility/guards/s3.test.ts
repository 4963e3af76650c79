import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { bullmqProcessor, StaleTokenError } from '../../../src/client/guards/index.js'
import { LockkeeperError, outcomeOf } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'
import { fullTest } from '../../support/full-run.js'
import { blocksOf } from '../../support/pages.js'
import { DatabaseServer, NO_S3, S3_KEY, s3Identities } from './database-server.js'
import { Relay } from './relay.js'

const { code } = blocksOf('docs/use/fencing-stores.md').find(({ code }) => code.includes('updateObject'))!
const recipeWith = (send: unknown) =>
  new Function(
    'fetch',
    'LockkeeperError',
    'StaleTokenError',
    `${code.replace(/^import .*/gm, '')} return updateObject`,
  )(send, LockkeeperError, StaleTokenError)
const lock = (token: number) => ({ name: 'account', token })

describe('the recipe for S3, with the defaults of the AWS SDK', { skip: NO_S3, timeout: 300_000 }, () => {
  let server: DatabaseServer
  let relay: Relay
  let s3: S3Client
  before(async () => {
    server = await DatabaseServer.s3()
    relay = await Relay.to(server.url)
    // With these, the SDK looks for no credentials, region or mode elsewhere.
    const local = { region: 'local', credentials: S3_KEY, defaultsMode: 'legacy' } as const
    s3 = new S3Client({ ...local, endpoint: new URL(relay.url).origin, forcePathStyle: true })
  })
  after(async () => {
    s3?.destroy()
    relay?.[Symbol.dispose]()
    await server?.[Symbol.asyncDispose]()
  })

  async function throughSdk(Key: string, { method, headers, body }): Promise<Response> {
    const conditions = { IfMatch: headers['if-match'], IfNoneMatch: headers['if-none-match'] }
    try {
      if (method === 'PUT') {
        await s3.send(new PutObjectCommand({ Bucket: 'shop', Key, Body: body, ...conditions }))
        return new Response()
      }
      const { Body, ETag } = await s3.send(new GetObjectCommand({ Bucket: 'shop', Key }))
      return new Response(await Body!.transformToString(), { headers: { etag: ETag! } })
    } catch (error) {
      if (error.$metadata?.httpStatusCode === undefined) throw error
      return new Response(null, { status: error.$metadata.httpStatusCode })
    }
  }

  const urlOf = (key: string): string => `${server.url}/${key}`
  const read = async (key: string) => (await (await fetch(urlOf(key))).json()).value
  const pay = (value = 0): number => value + 100
  const payAndLoseReply = (value?: number): number => {
    relay.loseReplyTo(/"value":/)
    return pay(value)
  }

  it('recognises its own write after a lost reply, in an object that has no id yet', async () => {
    await fetch(urlOf('old'), { method: 'PUT', body: '{"token": 6, "value": 1}' })
    await recipeWith(throughSdk)(lock(7), 'old', payAndLoseReply)
    await recipeWith(fetch)(lock(7), `${relay.url}/old`, payAndLoseReply)
    assert.deepEqual([await read('old'), relay.lostReplies], [201, 2])
  })

  for (const [title, token] of Object.entries({ 'the same holder': 7, 'a later holder': 8 }))
    it(`reports an unknown outcome if ${title} has written after the lost reply`, async () => {
      const key = `overwritten-${token}`
      const updateObject = recipeWith(async (url, options) => {
        const reply = await throughSdk(url, options)
        if (reply.status === 412) await recipeWith(fetch)(lock(token), urlOf(key), pay)
        return reply
      })
      await assert.rejects(
        updateObject(lock(7), key, payAndLoseReply),
        (error) => outcomeOf(error) === 'unknown',
      )
      assert.equal(await read(key), 200)
    })

  it('keeps BullMQ from repeating the job if the write cannot be confirmed', async () => {
    await using t = await testCluster({ nodes: 1 })
    const updateObject = recipeWith(async (url, options) => {
      const reply = await throughSdk(url, options)
      return /"value":/.test(await reply.clone().text()) ? new Response(null, { status: 503 }) : reply
    })
    const work = () => updateObject(lock(7), 'unconfirmed', payAndLoseReply)
    const processor = bullmqProcessor(await t.connect(), { name: () => 'account' }, work)
    await assert.rejects(processor({}), { name: 'UnrecoverableError' })
    assert.equal(await read('unconfirmed'), 100)
  })

  fullTest('writes nothing while the store is read-only, and recovers after its restart', async () => {
    const update = () => recipeWith(throughSdk)(lock(7), 'restarted', pay)
    await update()
    await server.restart([], { 's3.json': s3Identities('Read') })
    await assert.rejects(update(), /it is unknown/)
    await server.restart([], { 's3.json': s3Identities('Admin') })
    await update()
    assert.equal(await read('restarted'), 200)
  })
})
