// runner: full-only

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { copyRuntimeModules } from '../../scripts/publishing/runtime-modules.js'
import { freeAddresses } from '../../src/cli/local-cluster/free-ports.js'
import { version } from '../../src/platform/version.js'
import { Program } from '../support/harness/program.js'
import { needs, needsNamespaces } from '../support/needs.js'
import { run } from './installing.js'

/** In place of an image from a registry: Node.js and npm of this machine, and a few programs, with their libraries. */
const MAKE_BASE = `
set -eu
mkdir -p usr/bin usr/local/bin etc proc sys dev && mkdir -m 1777 tmp && ln -s usr/bin bin
for name in node sh env cat chmod chown dirname ln mkdir sed; do cp "$(type -P $name)" usr/bin; done
libraries=$(ldd usr/bin/* | grep -o '/[^ ]*\\.so[^ ]*' | sort -u)
libc=$(dirname "$(grep /libc.so <<<"$libraries")")
cp --parents $libraries $(ls "$libc"/lib{pthread,dl,rt}.so.?) /etc/ld.so.cache .
cp -r "$(dirname "$(realpath "$(type -P npm)")")/.." npm && ln -s /npm/bin/npm-cli.js usr/bin/npm`

/** As `docker run --read-only --network host` does: as PID 1, and with nothing to write to but the volume. */
const RUN_IN_ROOT = `
set -eu
root=$1 user=$2 && shift 2
mount --bind "$root" "$root" && cd "$root"
mount --bind data data && mount --rbind /dev dev && mount -t proc proc proc
mount -o remount,bind,ro "$root"
exec chroot --userspec "$user" . "$@"`

describe('the container image', { skip: needs('buildah') || needsNamespaces() }, () => {
  let directory: string
  let root: string
  let config: {
    User: string
    Labels: Record<string, string>
    Entrypoint: string[]
    Healthcheck: { Test: string[] }
  }

  async function buildah(...args: readonly string[]): Promise<string> {
    const storage = [
      '--storage-driver',
      'vfs',
      '--root',
      `${directory}/images`,
      '--runroot',
      `${directory}/run`,
    ]
    return (await run(['unshare', '--mount', '--net', 'buildah', ...storage, ...args])).trim()
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'lockkeeper-image-'))
    const base = await buildah('from', 'scratch')
    await run(['bash', '-c', MAKE_BASE], { cwd: await buildah('mount', base) })
    await buildah('commit', '--quiet', '--rm', base, 'base')
    copyRuntimeModules(join(directory, 'runtime'))
    await buildah(
      ...['build', '--isolation', 'chroot', '--format', 'docker', '--pull-never', '--build-arg', 'BASE=base'],
      // These two stages need a registry.
      ...['--build-context', `all-modules=${resolve('.')}`],
      ...['--build-context', `runtime-modules=${directory}/runtime`],
      ...['--tag', 'lockkeeper', '.'],
    )
    config = JSON.parse(await buildah('inspect', '--type', 'image', 'lockkeeper')).Docker.config
    root = await buildah('mount', await buildah('from', '--pull-never', 'lockkeeper'))
  })
  after(() => rmSync(directory, { recursive: true }))

  function start(...command: readonly string[]): Program {
    const env = [
      'env',
      '-i',
      'PATH=/usr/local/bin:/usr/bin',
      'LOCKKEEPER_CONFIG=/etc/lockkeeper.yaml',
      'LOCKKEEPER_NODE=1',
    ]
    const script = ['sh', '-c', RUN_IN_ROOT, 'sh', root, config.User]
    return new Program('unshare', ['--mount', '--pid', '--kill-child', ...script, ...env, ...command])
  }

  it('has the OCI label of its version', () =>
    assert.equal(config.Labels['org.opencontainers.image.version'], version))

  it('adds less than 100 MB to its base', async (t) => {
    const mib = Number.parseInt(await run(['du', '-sm', '--apparent-size', join(root, 'app')]), 10)
    t.diagnostic(`${mib} MiB`)
    assert.ok(mib < 95)
  })

  it('runs a node with a read-only root, a user without a name and a heap that fits, and is healthy only meanwhile', async () => {
    assert.equal(config.User, '1000:1000')
    const [peer, client, admin] = await freeAddresses(3)
    const nodes = [{ id: 1, peer, client, admin, data: '/data/node' }]
    writeFileSync(
      join(root, 'etc/lockkeeper.yaml'),
      JSON.stringify({ cluster: { id: 'image', tokensFromClock: false }, nodes }),
    )
    mkdirSync(join(root, 'sys/fs/cgroup'), { recursive: true })
    writeFileSync(join(root, 'sys/fs/cgroup/memory.max'), String(2 ** 30))
    const health = () => start(...config.Healthcheck.Test.slice(1)).ended()

    assert.equal((await start('lockkeeper', 'init').ended()).code, 0)
    await using node = start(...config.Entrypoint, 'serve')
    await node.line(/is ready/)
    assert.deepEqual(await health(), { code: 0, stdout: 'ok\n', stderr: '' })
    const lock = [
      'lock',
      'a',
      '--connect',
      client!,
      '--wait',
      '1m',
      '--',
      'sh',
      '-c',
      'echo $LOCKKEEPER_TOKEN',
    ]
    assert.deepEqual(await start(...config.Entrypoint, ...lock).ended(), {
      code: 0,
      stdout: '1\n',
      stderr: '',
    })
    assert.equal((await fetch(`http://${admin}/`)).status, 200)
    assert.match(await run(['cat', `/proc/${node.childPid}/cmdline`]), /--max-old-space-size=768/)

    process.kill(node.childPid, 'SIGTERM')
    assert.equal((await node.ended()).code, 0)
    assert.equal((await health()).code, 69)
  })
})
