// runner: full-only

import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { CLIENTS_ENVIRONMENT } from '../../../scripts/cluster/client-tools.js'
import { archiveName } from '../../../scripts/publishing/archive.js'
import { packGoModule } from '../../../scripts/publishing/go-module.js'
import { TOOLS } from '../../../scripts/publishing/release.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { version } from '../../../src/platform/version.js'
import { emptyFolder, NO_TOOLS, shell } from '../../clients/tools.js'
import { Program } from '../../support/harness/program.js'
import { needs } from '../../support/needs.js'
import { blocksOf } from '../../support/pages.js'
import { commandsSuite } from '../../unit/cli/commands/commands-suite.js'
import { TABLE } from '../../unit/cli/commands/table.js'
import { archiveSuite } from './archive-suite.js'
import { releaseFromFreshClone } from './fresh-clone.js'
import { javaSuite } from './java-suite.js'
import { siteSuite } from './site-suite.js'
import { systemdSuite } from './systemd-suite.js'

const skip =
  NO_TOOLS || needs('helm') || (!existsSync(`${TOOLS}/.venv/installed`) && 'needs scripts/publishing/install')

it('scripts/release refuses a checkout with changes, and a directory that is in use', async () => {
  const folder = emptyFolder()
  await shell(`git init -q; mkdir scripts; cp '${resolve('scripts/release')}' scripts`, {}, folder)
  const release = (out: string) => new Program('scripts/release', ['--out', out], { cwd: folder }).ended()
  assert.match((await release('new')).stderr, /has changes.*Nothing was built/)
  assert.equal((await release('scripts')).code, 64)
  assert.deepEqual(readdirSync(folder), ['.git', 'scripts'])
})

describe('the files of a release', { skip }, () => {
  const [release, unpacked, withoutNode] = [emptyFolder(), emptyFolder(), emptyFolder()]
  const archive = archiveName(version)
  const lockkeeper = join(unpacked, archive, 'lockkeeper')
  const inRelease = (script: string) => shell(script, { unpacked, withoutNode }, release)

  before(async () => {
    await releaseFromFreshClone(release)
    await inRelease(`
      for file in *.tar.gz; do tar -C "$unpacked" -xzf "$file"; done
      ln -s $(type -P sh sleep echo cat) "$withoutNode"`)
  })

  it('all have their checksum', async () => {
    assert.equal(
      (await inRelease('sha256sum --check SHA256SUMS')).match(/OK$/gm)!.length,
      readdirSync(release).length - 1,
    )
  })

  it('have a README and the licence in each package', async () => {
    for (const file of readdirSync(release).filter((name) => /\.tgz$|_client.*gz$|linux.*gz$/.test(name)))
      for (const wanted of [/^[^/]+\/README\.md$/m, /^[^/]+\/LICENSE$/m])
        assert.match(await inRelease(`tar -tzf ${file}`), wanted, file)
  })

  it('have an archive of at most 60 MB, whose SBOM has what is bundled, what is installed and the runtime', () => {
    assert.ok(statSync(join(release, `${archive}.tar.gz`)).size <= 60e6)
    const names = JSON.parse(readFileSync(join(release, `${archive}.cdx.json`), 'utf8')).components.map(
      ({ name }) => name,
    )
    for (const name of ['node', 'pino', 'preact', 'classic-level']) assert.ok(names.includes(name), name)
    assert.equal(names.includes('typescript'), false)
    assert.equal(existsSync(join(unpacked, archive, 'node_modules/pino')), false)
  })

  describe('the archive', () => archiveSuite(lockkeeper))

  describe('without Node.js on the PATH', () => commandsSuite(lockkeeper, TABLE, { PATH: withoutNode }))

  describe('run three nodes, from which a program in an empty folder takes a lock', () => {
    let cluster: LocalCluster
    let nodes: Program[]
    before(async () => {
      cluster = await LocalCluster.create()
      const serve = ['serve', '--config', join(cluster.directory, 'node-1.yaml'), '--node']
      nodes = cluster.nodes.map(({ id }) => new Program(lockkeeper, [...serve, `${id}`]))
      await shell(`'${lockkeeper}' status --wait 2m --connect ${cluster.addresses}`)
    })
    after(async () => {
      for (const node of nodes) await node[Symbol.asyncDispose]()
      await cluster.stop()
    })

    async function assertLocks(file: string, source: string, script: string, env = {}): Promise<void> {
      const folder = emptyFolder()
      writeFileSync(join(folder, file), source)
      const variables = { release, unpacked, PYTHONPATH: '', LOCKKEEPER_ADDRESSES: cluster.addresses, ...env }
      assert.match(await shell(script, variables, folder), /token \d+/)
    }
    const firstExample = (language: string): string =>
      blocksOf(`docs/use/${language}.md`, { language })[0]!.code

    it('in JavaScript', () =>
      assertLocks(
        'lock.mjs',
        blocksOf('README.md', { heading: 'Try it in your project', language: 'js' })[0]!
          .code.replace("'lockkeeper'", "'lockkeeper-client'")
          .replace('127.0.0.1:7101', cluster.addresses),
        'npm install --prefix . --offline --no-audit "$release"/lockkeeper-client-*.tgz; node lock.mjs',
      ))

    it('in Python', () =>
      assertLocks(
        'lock.py',
        firstExample('python'),
        'python -m venv --without-pip env; pip --python env/bin/python install "$release"/*.whl; env/bin/python lock.py',
      ))

    describe('in Java', () => javaSuite(release, () => cluster.addresses))

    it('in Go', () =>
      assertLocks(
        'lock.go',
        firstExample('go'),
        `go mod init shop; go mod edit -replace "lockkeeper=$unpacked/lockkeeper-go-${version}"; go get lockkeeper; go run .`,
      ))

    it('in Go, with the public path that the module has once there is a home', async () => {
      const home = 'git.example.test/lockkeeper.git'
      const [out, host] = [emptyFolder(), emptyFolder()]
      Object.assign(process.env, CLIENTS_ENVIRONMENT)
      packGoModule({ version, home: `https://${home}`, out, scratch: emptyFolder() })
      // Git reads that address from a folder, and may use no network.
      const script = `
        git config --global "url.file://${host}/.insteadOf" https://git.example.test/
        git config --global protocol.allow never
        git config --global protocol.file.allow always
        git init -q --bare ${host}/lockkeeper.git
        git -C ${host}/lockkeeper.git fetch ${out}/*.bundle 'refs/tags/*:refs/tags/*'
        go mod init shop; go mod edit -require ${home}/clients/go@v${version}; go run -mod=mod .`
      const env = {
        GIT_CONFIG_GLOBAL: join(host, 'config'),
        GONOPROXY: `${home}/clients/go`,
        GOMODCACHE: emptyFolder(),
      }
      await assertLocks(
        'lock.go',
        firstExample('go').replace('"lockkeeper"', `"${home}/clients/go"`),
        script,
        env,
      )
    })
  })

  systemdSuite(release)
  siteSuite(join(unpacked, `lockkeeper-manual-${version}`))
})
