import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { OneNode } from '../api/one-node.js'

const PACKAGE = 'dist/packages/client'
const MODULES = {
  mjs: "import { connect } from 'lockkeeper-client'",
  cjs: "const { connect } = require('lockkeeper-client')",
}
/** With a thread of its own for renewals, which is another file of the package. */
const PROGRAM = `
async function main() {
  const keeper = await connect(process.argv[2], { maxStallMs: 20_000 })
  const lock = await keeper.lock('orders/42')
  console.log(lock.token)
  await keeper.close()
}
main()`
const TYPED = `
import { connect, type Lock, LockLostError } from 'lockkeeper-client'
export async function work(): Promise<number> {
  const keeper = await connect('a:1', { ttlMs: 5_000 })
  const lock: Lock = await keeper.lock('a')
  const { topology } = await keeper.status()
  if (lock.signal.reason instanceof LockLostError) return topology?.leaderId ?? 0
  return lock.token
}`

describe('the package of the client', { timeout: 120_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-package-'))
  const run = (program: string, ...args: string[]): string =>
    execFileSync(program, args, { cwd: directory, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
  before(() => {
    execFileSync(process.execPath, ['dist/scripts/package/main.js'])
    execFileSync('npm', ['pack', '--silent', '--pack-destination', directory, resolve(PACKAGE)])
    writeFileSync(join(directory, 'package.json'), '{}')
    run('npm', 'install', '--silent', '--offline', '--no-audit', './lockkeeper-client-0.1.0.tgz')
  })
  after(() => rmSync(directory, { recursive: true }))

  it('is small, and installs nothing else', () => {
    assert.deepEqual(run('ls', 'node_modules').trim().split('\n'), ['lockkeeper-client'])
    const [kib] = run('du', '-sk', 'node_modules').split('\t')
    assert.ok(Number(kib) < 10_000, `${kib} KiB`)
  })

  it('works from ES modules and from CommonJS', async () => {
    const node = await OneNode.start()
    let token = 0
    for (const [extension, head] of Object.entries(MODULES)) {
      const file = join(directory, `program.${extension}`)
      writeFileSync(file, head + PROGRAM)
      assert.equal(await runElsewhere(file, node.address), `${++token}\n`)
    }
    await node.stop()
  })

  it('has types for both, which need no other package', () => {
    for (const extension of ['mts', 'cts']) writeFileSync(join(directory, `typed.${extension}`), TYPED)
    const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2022', '--types', 'node']
    const types = ['--typeRoots', resolve('node_modules/@types')]
    run(resolve('node_modules/.bin/tsc'), ...options, ...types, 'typed.mts', 'typed.cts')
  })
})

/** In another process, while this one is the node. */
async function runElsewhere(file: string, address: string): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [file, address])
  return stdout
}
