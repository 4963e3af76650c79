import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { Program } from '../cluster/program.js'
import { copyRuntimeModules, run } from './installing.js'
import { Application, packageSuite } from './package-suite.js'

/** As `npm install` does, but with the dependencies of this repository, so that no registry is needed. */
async function install(app: Application): Promise<void> {
  copyRuntimeModules(app.directory)
  await app.run('tar', '-xzf', app.tarball)
  await app.run('mv', 'package', 'node_modules/lockkeeper')
  await app.run('npm', 'rebuild', '--ignore-scripts', 'lockkeeper')
}

describe('the package lockkeeper', () => {
  const app = new Application('lockkeeper', '.', install)

  it('has a command that runs a node, and a manual page', async () => {
    const command = join(app.directory, 'node_modules/.bin/lockkeeper')
    await using node = new Program(command, ['dev', '--port', '0', '--temporary'], { cwd: app.directory })
    const [, address = ''] = /clients at (\S+),/.exec((await node.line(/is ready/)).text)!
    assert.equal(
      await app.run(command, 'lock', 'a', '--connect', address, '--wait', '1m', '--', 'echo', 'b'),
      'b\n',
    )
    node.signal('SIGTERM')
    assert.equal((await node.ended()).code, 0)
    const manual = readFileSync(join(app.directory, 'node_modules/lockkeeper/dist/lockkeeper.1'), 'utf8')
    assert.match(manual, /^\.SH MEMBERS ADD$/m)
  })

  it('has a lock file that "npm ci" accepts', async () => {
    const cwd = join(app.elsewhere, 'clone')
    for (const file of ['package.json', 'package-lock.json']) cpSync(file, join(cwd, file))
    await run(['npm', 'ci', '--dry-run', '--offline', '--cache=cache', '--no-audit'], { cwd })
  })

  packageSuite(app)
})
