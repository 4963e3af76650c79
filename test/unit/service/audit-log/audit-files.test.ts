import assert from 'node:assert/strict'
import {
  appendFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { AuditFiles } from '../../../../src/service/audit-log/audit-files.js'
import { hashOf, recordOf } from '../../../../src/service/audit-log/chain.js'
import { verifyAuditLog } from '../../../../src/service/audit-log/verify.js'

const ONE_FILE = { maxFileBytes: 1_000_000, maxFiles: 10 }
/** Room for three lines. */
const SMALL_FILES = { maxFileBytes: 500, maxFiles: 10 }

describe('the files of an audit log', () => {
  let directory: string

  beforeEach(() => {
    directory = join(mkdtempSync(join(tmpdir(), 'lockkeeper-')), 'audit')
  })
  afterEach(() => rmSync(join(directory, '..'), { recursive: true, force: true }))

  const names = () =>
    readdirSync(directory)
      .filter((name) => name.endsWith('.jsonl'))
      .sort()
  const linesIn = (name: string) => readFileSync(join(directory, name), 'utf8').split(/(?<=\n)/)
  const lines = () => names().flatMap(linesIn)
  const write = (name: string, changed: readonly string[]) =>
    writeFileSync(join(directory, name), changed.join(''))
  const append = async (from: number, to: number, limits = ONE_FILE) => {
    const files = new AuditFiles(directory, limits)
    for (let k = from; k <= to; k++) await files.append([recordOf({ k })])
  }
  const problems = async () =>
    (await verifyAuditLog(directory))!.problems.map((problem) => problem.replaceAll(`${directory}/`, ''))

  it('have lines with the hash of the line before, and only their owner can read them', async () => {
    await append(1, 3)
    const parsed = lines().map((line) => JSON.parse(line))
    assert.deepEqual(
      parsed.map(({ seq, k }) => [seq, k]),
      [
        [1, 1],
        [2, 2],
        [3, 3],
      ],
    )
    assert.deepEqual(
      parsed.map(({ prev }) => prev),
      ['', hashOf(lines()[0]!), hashOf(lines()[1]!)],
    )
    assert.equal(statSync(directory).mode & 0o777, 0o700)
    assert.equal(statSync(join(directory, names()[0]!)).mode & 0o777, 0o600)
    const last = hashOf(lines()[2]!)
    assert.deepEqual(await verifyAuditLog(directory), {
      files: 1,
      lines: 3,
      from: 1,
      hash: last,
      problems: [],
    })
  })

  it('are followed by the next one when they are full, and the oldest are deleted', async () => {
    await append(1, 20, { ...SMALL_FILES, maxFiles: 3 })
    assert.equal(names().length, 3)
    for (const name of names()) assert.ok(statSync(join(directory, name)).size <= SMALL_FILES.maxFileBytes)
    const { from, lines: count, problems } = (await verifyAuditLog(directory))!
    assert.deepEqual([from + count - 1, problems], [20, []])
    assert.equal(JSON.parse(lines().at(-1)!).k, 20)
  })

  it('are continued after a restart', async () => {
    await append(1, 5, SMALL_FILES)
    await append(6, 10, SMALL_FILES)
    assert.equal(lines().length, 10)
    assert.deepEqual(await problems(), [])
  })

  it('are continued after a restart if they are large', async () => {
    const text = 'x'.repeat(1_000)
    const large = Array.from({ length: 300 }, (_, k) => recordOf({ k, text }))
    await new AuditFiles(directory, ONE_FILE).append(large)
    await append(300, 301)
    assert.equal(JSON.parse(lines().at(-1)!).seq, 302)
    assert.deepEqual(await problems(), [])
  })

  it('lose an incomplete last line at a restart, and say so', async () => {
    await append(1, 2)
    appendFileSync(join(directory, names()[0]!), '{"prev":"12')
    assert.deepEqual(await problems(), [])
    await append(3, 3)
    const [, , note, last] = lines().map((line) => JSON.parse(line))
    assert.deepEqual([note.event, note.bytes, last.k], ['incomplete line removed', 11, 3])
    assert.deepEqual(await problems(), [])
  })

  it('are continued if the newest one has nothing but an incomplete line', async () => {
    await append(1, 2)
    writeFileSync(join(directory, '000000000000003.jsonl'), '{"prev')
    await append(3, 3)
    assert.equal(lines().length, 4)
    assert.deepEqual(await problems(), [])
  })

  it('show which line was changed', async () => {
    await append(1, 5)
    const [name = ''] = names()
    write(
      name,
      lines().map((line) => line.replace('"k":3', '"k":4')),
    )
    assert.deepEqual(await problems(), [
      `${name}:4: this line does not continue ${name}:3: one of the two was changed`,
    ])
  })

  it('show which lines were removed, also at the end or the beginning of a file', async () => {
    await append(1, 12, SMALL_FILES)
    const [first = '', second = '', third = ''] = names()
    write(first, linesIn(first).slice(0, -1))
    write(third, linesIn(third).slice(1))
    rmSync(join(directory, second))
    assert.deepEqual(await problems(), [`${third}:1: lines 4 to 9 are missing before this one`])
    rmSync(join(directory, first))
    assert.deepEqual(await problems(), [`${third}:1: line 9 is missing before this one`])
  })

  it('show which lines were swapped', async () => {
    await append(1, 5)
    const [name = ''] = names()
    const [one = '', two = '', three = '', ...rest] = lines()
    write(name, [one, three, two, ...rest])
    assert.deepEqual(await problems(), [
      `${name}:2: line 2 is missing before this one`,
      `${name}:3: line 2 is in the wrong place: line 4 should be here`,
      `${name}:4: line 3 is missing before this one`,
    ])
  })

  it('show lines that are not of an audit log, and those after a line that was added', async () => {
    await append(1, 3)
    const [name = ''] = names()
    const [one = '', ...rest] = lines()
    write(name, [one, 'null\n', ...rest])
    assert.equal((await problems()).length, 2)
    assert.equal((await problems())[0], `${name}:2: this is not a line of an audit log`)
  })
})
