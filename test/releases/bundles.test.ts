import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { MAIN } from '../support/harness/cli.js'
import { ROOT } from './recordings.js'

function outputOf(...args: string[]): string {
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' })
  return stdout + stderr
}

describe('the bundles', () => {
  it('give all entry points of the package one copy of the client', () => {
    const program = `
      import { createRequire } from 'node:module'
      import { RefusedError } from 'lockkeeper'
      import { testCluster } from 'lockkeeper/testing'
      const keeper = await (await testCluster()).connect()
      const error = await keeper.lock('').catch((error) => error)
      const required = createRequire(process.cwd() + '/')('lockkeeper')
      console.log(error.constructor === RefusedError, required.RefusedError === RefusedError, import.meta.resolve('lockkeeper'))
      process.exit()`
    assert.match(
      outputOf('--input-type=module', '-e', program),
      /^true true .*packages\/client\/esm\/index\.js/,
    )
  })

  it('keep the names of functions in stack traces, and lead to the sources with source maps', () => {
    const hook = '--import=data:text/javascript,process.stderr.write=()=>console.log(new Error().stack)'
    const failing = [hook, MAIN, 'config', 'check', 'no-such-file.yaml']
    assert.match(outputOf(...failing), /at reportError \(.*dist\/programs\//)
    assert.match(outputOf('--enable-source-maps', ...failing), /at reportError \(.*src\/cli\/errors\.ts:\d+/)
  })
})
