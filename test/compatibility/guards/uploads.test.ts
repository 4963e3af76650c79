import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { idempotencyMiddleware } from '../../../src/client/guards/index.js'
import { Served } from '../../unit/client/served.js'
import { post, WEB_SERVERS } from './web-servers.js'

describe('a repeated request with an uploaded file', { timeout: 120_000 }, () => {
  const served = new Served()
  const destination = mkdtempSync(join(tmpdir(), 'uploads-'))
  after(() => rmSync(destination, { recursive: true }))

  /** The properties with which multer describes a file. */
  const STORES = {
    'in memory': (text: string) => ({ buffer: Buffer.from(text) }),
    'on disk'(text: string) {
      const path = join(destination, randomUUID())
      writeFileSync(path, text)
      return { destination, path }
    },
  }

  for (const [where, store] of Object.entries(STORES))
    it(`${where} gets the stored response only for the same content`, async () => {
      const idempotent = idempotencyMiddleware(await served.connect(), { scope: () => where })
      let runs = 0
      using server = await WEB_SERVERS.Express!(
        (request, response, next) => {
          const file = {
            fieldname: 'invoice',
            originalname: 'a.pdf',
            size: 3,
            ...store(String(request.headers.file)),
          }
          idempotent(Object.assign(request, { file }), response, next)
        },
        async () => [201, String(++runs)],
      )
      const statuses = []
      for (const file of ['one', 'one', 'two'])
        statuses.push((await post(server.url, { 'idempotency-key': 'k', file })).status)
      assert.deepEqual([statuses, runs], [[201, 201, 422], 1])
    })
})
