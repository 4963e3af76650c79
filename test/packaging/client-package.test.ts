// runner: full-only

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Application, packageSuite } from './package-suite.js'

describe('the package lockkeeper-client', () => {
  const app = new Application('lockkeeper-client', 'dist/packages/client', (app) =>
    app.run('npm', 'install', '--offline', '--cache=../cache', '--no-audit', `./${app.tarball}`),
  )

  it('is smaller than 10 MB, and installs nothing else', async (t) => {
    assert.equal(await app.run('ls', 'node_modules'), 'lockkeeper-client\n')
    const kib = Number.parseInt(await app.run('du', '-sk', 'node_modules'), 10)
    t.diagnostic(`${kib} KiB`)
    assert.ok(kib * 1024 < 10e6)
  })

  packageSuite(app)
})
