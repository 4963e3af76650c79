import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs, needsNamespaces } from '../../support/needs.js'
import { run } from '../installing.js'

const SYSTEMD = '/lib/systemd/systemd'
const SOON_MS = 60_000
const CGROUPS = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'].find((path) =>
  existsSync(`${path}/cgroup.controllers`),
)

/**
 * Starts systemd as PID 1 of a machine that has no units, and a root, a network and a cgroup of its own. Of this machine it sees
 * /usr and the files of the release, and can change neither.
 */
const BOOT = `
set -eu
mount -t tmpfs -o mode=755 root "$ROOT" && cd "$ROOT"
mkdir -p usr opt release etc/systemd/system proc sys dev run tmp var/tmp var/lib var/log
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
mount --bind -o ro /usr usr && mount --bind -o ro "$RELEASE" release
mount -t tmpfs -o mode=755 bin usr/local/bin
mount -t proc proc proc && mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sys sys && mount -t cgroup2 cgroup sys/fs/cgroup
mount -t tmpfs -o mode=755 dev dev && cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
ln -s pts/ptmx dev/ptmx
printf 'root:x:0:0::/:/bin/sh\\nlockkeeper:x:900:900::/:/bin/false\\n' >etc/passwd
printf 'root:x:0:\\nlockkeeper:x:900:\\n' >etc/group
for name in default sysinit basic; do printf '[Unit]\\nDefaultDependencies=no\\nAllowIsolate=yes\\n' >etc/systemd/system/$name.target; done
pivot_root . tmp && umount -l /tmp && mount --make-rshared /
exec env -i container=test SYSTEMD_UNIT_PATH=/etc/systemd/system SYSTEMD_GENERATOR_PATH=/none ${SYSTEMD}`

export const needsSystemd =
  needs(SYSTEMD, 'nsenter') || needsNamespaces() || (CGROUPS === undefined && 'needs cgroups of version 2')

export class SystemdMachine implements AsyncDisposable {
  readonly #root = mkdtempSync(join(tmpdir(), 'lockkeeper-systemd-'))
  readonly #cgroup: string
  readonly #program: Program

  /** The machine sees the directory `release` as /release. */
  constructor(release: string) {
    const [, own = ''] = /^0::(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))!
    this.#cgroup = mkdtempSync(join(CGROUPS!, own, 'lockkeeper-'))
    const unshare = 'unshare --mount --pid --net --uts --ipc --cgroup --kill-child'
    const script = `echo $$ >"$0/cgroup.procs"; exec ${unshare} sh -c "$1"`
    this.#program = new Program('sh', ['-ec', script, this.#cgroup, BOOT], {
      env: { ROOT: this.#root, RELEASE: release },
    })
  }

  /** `file` is one in /release. */
  async booted(file: string): Promise<void> {
    await eventually('systemd runs', SOON_MS, () => {
      assert.equal(this.#program.stderr, '')
      // Until then, the root is that of this machine.
      const isUp = [`release/${file}`, 'run/systemd/private'].every((path) => existsSync(this.pathOf(path)))
      return isUp || undefined
    })
  }

  /** Returns the path by which this process reaches a file of the machine. */
  pathOf(path: string): string {
    return `/proc/${this.#program.childPid}/root/${path}`
  }

  shell(script: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
    const enter = ['nsenter', '--target', String(this.#program.childPid), '-m', '-p', '-n']
    return run([...enter, 'sh', '-ec', script], { env: { PATH: '/usr/local/bin:/usr/bin', ...env } })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program[Symbol.asyncDispose]()
    const isEmpty = () =>
      readFileSync(`${this.#cgroup}/cgroup.events`, 'utf8').includes('populated 0') || undefined
    await eventually('all its processes have ended', SOON_MS, isEmpty)
    await run(['find', this.#cgroup, '-type', 'd', '-delete'])
    rmSync(this.#root, { recursive: true })
  }
}
