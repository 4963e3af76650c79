import assert from 'node:assert/strict'
import { it } from 'node:test'
import { needs } from '../support/needs.js'
import { run } from './installing.js'

it('the GitHub workflows pass actionlint', { skip: needs('actionlint') }, async () => {
  assert.equal(await run(['sh', '-c', 'actionlint .github/workflows/*.yml']), '')
})
