import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { copyRuntimeModules } from '../../scripts/publishing/runtime-modules.js'
import { run } from './installing.js'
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

  it('has a manual page', () => {
    const manual = readFileSync(join(app.directory, 'node_modules/lockkeeper/dist/lockkeeper.1'), 'utf8')
    assert.match(manual, /^\.SH MEMBERS ADD$/m)
  })

  it('has no script of which npm warns when it is installed', () => {
    const { scripts } = JSON.parse(
      readFileSync(join(app.directory, 'node_modules/lockkeeper/package.json'), 'utf8'),
    )
    assert.deepEqual(
      ['preinstall', 'install', 'postinstall', 'prepare'].filter((name) => name in scripts),
      [],
    )
  })

  it('has a lock file that "npm ci" accepts', async () => {
    const cwd = join(app.elsewhere, 'clone')
    for (const file of ['.npmrc', 'package.json', 'package-lock.json', 'test/support/dependencies'])
      cpSync(file, join(cwd, file), { recursive: true })
    await run(['npm', 'ci', '--dry-run', '--ignore-scripts', '--offline', '--cache=cache', '--no-audit'], {
      cwd,
    })
  })

  packageSuite(app)
})
