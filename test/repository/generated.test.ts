import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { codeOf } from '../../scripts/build/generate/code.js'
import { generated } from '../../scripts/build/generate/files.js'
import { refuseNestedAdditions } from '../../scripts/build/generate/levels.js'
import { fieldRows } from '../../scripts/build/generate/limits-page.js'
import { hashCommand } from '../../src/machine/commands/generated.js'
import {
  flag,
  inline,
  integer,
  list,
  optional,
  optionalProperty,
  type Shape,
  struct,
  text,
  type Union,
  union,
} from '../../src/protocol/schema/kinds.js'
import { readText } from './tidy/files.js'

for (const { path, text } of generated())
  it(`${path} is what the definitions say`, () => {
    assert.ok(readText(path) === text, `${path} is out of date; run: npm run generate`)
  })

const LATER: Shape = { common: { a: [flag] }, later: { 2: { b: [flag] } } }

describe('the generator', () => {
  it('refuses what is added at a later level within an object of a command', () => {
    const part = struct('Part', LATER)
    const choices = { one: { number: 1 }, two: { number: 2, since: 2 } }
    const commands: readonly Shape[] = [
      { common: { part: [part] } },
      { rare: { parts: [list(optional(part))] } },
      { later: { 2: { part: [part] } } },
      { common: { part: [struct('Outer', { common: { part: [inline(part)] } })] } },
      { common: { choice: [union('Choice', '', 'kind', '', choices)] } },
    ]
    for (const command of commands)
      assert.throws(() => refuseNestedAdditions(unionOf(command)), /^Error: command: \w+ must stay as it is/)
  })

  it('accepts what is added to a command itself, and to its inline objects', () => {
    refuseNestedAdditions(unionOf({ ...LATER, rare: { options: [inline(struct('Options', LATER))] } }))
  })

  it('refuses a base with fields that are not common', () => {
    for (const fields of [{ rare: { b: [flag] } }, { later: { 2: { b: [flag] } } }] as const)
      assert.throws(
        () => generate({ base: struct('Base', { common: { a: [flag] }, ...fields }) }),
        /Base is a base, so all its fields must be common/,
      )
  })

  it('refuses an optional property next to other fields that are not common', () => {
    const property = { a: [optionalProperty(flag)] } as const
    generate({ common: { b: [flag] }, rare: property })
    for (const shape of [
      { common: property },
      { rare: { ...property, b: [flag] } },
      { rare: property, later: { 2: { b: [flag] } } },
    ] as const)
      assert.throws(() => generate(shape), /Command: an optionalProperty must be the only field/)
  })

  it('gives requests of different kinds different hashes, also if they have no fields of their own', () => {
    const request = { session: 1, key: 1, slot: 0, seq: 1 }
    assert.notEqual(
      hashCommand(1, { op: 'cancel', ...request }),
      hashCommand(1, { op: 'unknownRequest', ...request }),
    )
  })

  it('lists the limits of fields that are added later, and says which fields may be left out', () => {
    const options = struct('Options', { later: { 2: { label: [text(1_000)] } } })
    const common = { ms: [optional(integer(1, 5))], options: [inline(options)] } as const
    const later = { 2: { n: [integer(0, 9)] } } as const
    assert.deepEqual(fieldRows(['command', { number: 1, common, later }]), [
      ['command', '`ms`', '1 to 5, or not set'],
      ['', '`label`', '0 to 1,000 bytes'],
      ['', '`n`', '0 to 9'],
    ])
  })
})

function generate(command: Shape): string {
  return codeOf([unionOf(command)], 'not checked', { declared: {}, generated: {} })
}

function unionOf(command: Shape): Union {
  return union('Commands', '', 'op', '', { command: { number: 1, ...command } })
}
