import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { REQUEST_LIMITS } from '../../../src/protocol/request-limits.js'

const FOLDER = fileURLToPath(new URL('../../../../src/protocol', import.meta.url))
const BUF = join(FOLDER, '../../node_modules/.bin/buf')
const TYPESCRIPT = 'lockkeeper/v1/lockkeeper.ts'
const PROTO = 'lockkeeper/v1/lockkeeper.proto'
const DESCRIPTORS = 'lockkeeper.binpb'

function buf(...args: string[]): string {
  return execFileSync(BUF, args, { cwd: FOLDER, encoding: 'utf8' })
}

function read(...path: string[]): Buffer {
  return readFileSync(join(...path))
}

describe('the contract', () => {
  it('follows the rules of buf lint, except where buf.yaml says why not', () => {
    assert.equal(buf('lint'), '')
  })

  it('is what the generated TypeScript and the descriptors for reflection say', () => {
    const folder = mkdtempSync(join(tmpdir(), 'lockkeeper-contract-'))
    try {
      buf('generate', '--output', folder)
      buf('build', '--as-file-descriptor-set', '--exclude-source-info', '-o', join(folder, DESCRIPTORS))
      for (const file of [TYPESCRIPT, DESCRIPTORS])
        assert.ok(read(folder, file).equals(read(FOLDER, file)), `${file} is outdated; run: npm run generate`)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  it('names the limits that are enforced', () => {
    const text = read(FOLDER, PROTO)
      .toString()
      .replaceAll(/\s*\n\s*\/\/ ?/g, ' ')
    const grouped = (value: number): string => value.toLocaleString('en-US')
    for (const limit of [
      `slots 0 to ${grouped(LIMITS.slotsPerSessionMax - 1)}`,
      `A name has 1 to ${LIMITS.nameBytesMax} bytes`,
      `a note up to ${LIMITS.labelBytesMax}`,
      `data and results up to ${grouped(LIMITS.dataBytesMax)}`,
      `One request has at most ${grouped(REQUEST_LIMITS.bytesMax)} bytes`,
      `From ${LIMITS.ttlMsMin} to ${grouped(LIMITS.ttlMsMax)} (24 hours)`,
      `1 to ${LIMITS.namesPerClaimMax} different names`,
      `up to ${grouped(LIMITS.waitMsMax)} (24 hours)`,
      `granted first. Up to ${LIMITS.priorityMax}`,
      `how many to acquire, up to ${grouped(LIMITS.permitsPerClaimMax)}`,
      `the total permits, up to ${grouped(LIMITS.capacityMax)}`,
      `Up to ${LIMITS.nameAttributeMsMax / (24 * 60 * 60 * 1000)} days`,
      `the newest ${LIMITS.lossesPerSessionMax}`,
      `The first ${LIMITS.claimsShownMax} holders`,
      `Up to ${grouped(LIMITS.pageMax)}; 0: 100`,
    ])
      assert.ok(text.includes(limit), `lockkeeper.proto does not say "${limit}"`)
  })
})
