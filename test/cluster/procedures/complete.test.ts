// runner: full-only

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { sectionsOf } from '../../support/pages.js'
import { OPERATOR_PAGES } from './operator.js'

const FOLDER = 'test/cluster/procedures'

test('a test follows every section for operators that has commands in numbered steps', () => {
  const tests = readdirSync(FOLDER).map((file) => readFileSync(`${FOLDER}/${file}`, 'utf8'))
  const procedures = OPERATOR_PAGES.flatMap(sectionsOf)
    .filter(({ blocks }) => blocks.some(({ step }) => step !== undefined))
    .map(({ heading }) => heading)
  assert.ok(procedures.includes('Setting up'))
  assert.deepEqual(
    procedures.filter((heading) => !tests.some((text) => text.includes(`.follow('${heading}'`))),
    [],
  )
})
