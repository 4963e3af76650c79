import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { Validator } from '@seriousme/openapi-schema-validator'
import { openApiOf } from '../../../scripts/build/openapi/document.js'
import { LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { readText } from '../../repository/tidy/files.js'

describe('the OpenAPI file', () => {
  const document = JSON.parse(readText('src/protocol/openapi.json'))

  it('is valid, and has every unary call', async () => {
    const { valid, errors } = await new Validator().validate(structuredClone(document))
    assert.ok(valid, JSON.stringify(errors))
    const unary = Object.values(LockkeeperService).filter(
      ({ requestStream, responseStream }) => !requestStream && !responseStream,
    )
    assert.deepEqual(
      Object.keys(document.paths),
      unary.map(({ path }) => path),
    )
  })

  it('is what the contract says', () => {
    const { stdout, status } = spawnSync(
      '../../node_modules/.bin/buf',
      ['build', '--as-file-descriptor-set', '-o', '-'],
      {
        cwd: 'src/protocol',
      },
    )
    assert.equal(status, 0)
    assert.deepEqual(document, JSON.parse(JSON.stringify(openApiOf(stdout))), 'run: npm run generate')
  })
})
