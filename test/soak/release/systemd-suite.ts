import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { run } from '../../packaging/installing.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs, needsNamespaces } from '../../support/needs.js'
import { blocksOf } from '../../support/pages.js'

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

/** "Setting up" of docs/operate/install.md with the archive, and a watchdog that is quicker. */
const SET_UP = `
scp() { cp /release/lockkeeper-*-linux-*.tar.gz "$1"; }
ssh() { sh -c "$2"; }
${blocksOf('docs/operate/packages.md', { heading: 'The archive' })[1]!.code}
install_node 1
sed 's|\\./data/secure|/var/lib/lockkeeper|; s|\\./certs|/etc/certs|' /opt/lockkeeper-*/cluster-configs/secure.yaml >/etc/lockkeeper.yaml
lockkeeper certs init --config /etc/lockkeeper.yaml --directory /etc/certs
chown -R lockkeeper /etc/certs
cd /etc/systemd/system
mkdir lockkeeper@.service.d
printf '[Service]\\nWatchdogSec=15\\nStandardOutput=append:/var/log/node-%%i\\n' >lockkeeper@.service.d/test.conf
systemctl daemon-reload`

const skip =
  needs(SYSTEMD, 'nsenter') || needsNamespaces() || (CGROUPS === undefined && 'needs cgroups of version 2')

/** `release` is the directory with the files of a release. */
export function systemdSuite(release: string): void {
  describe('three nodes with TLS under systemd', { skip }, () => {
    let root: string
    let cgroup: string
    let machine: Program

    function shell(script: string): Promise<string> {
      const env = { PATH: '/usr/local/bin:/usr/bin', LOCKKEEPER_TLS: '/etc/certs/clients/admin' }
      return run(['nsenter', '--target', String(machine.childPid), '-m', '-p', '-n', 'sh', '-ec', script], {
        env,
      })
    }
    const property = async (node: number, name: string): Promise<string> =>
      (await shell(`systemctl show --value --property ${name} lockkeeper@${node}`)).trim()

    before(async () => {
      root = mkdtempSync(join(tmpdir(), 'lockkeeper-systemd-'))
      const [, own = ''] = /^0::(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))!
      cgroup = mkdtempSync(join(CGROUPS!, own, 'lockkeeper-'))
      const unshare = 'unshare --mount --pid --net --uts --ipc --cgroup --kill-child'
      machine = new Program(
        'sh',
        ['-ec', `echo $$ >"$0/cgroup.procs"; exec ${unshare} sh -c "$1"`, cgroup, BOOT],
        {
          env: { ROOT: root, RELEASE: release },
        },
      )
      await eventually('systemd runs', SOON_MS, () => {
        assert.equal(machine.stderr, '')
        // Until then, the root is that of this machine.
        const isUp = ['release/SHA256SUMS', 'run/systemd/private'].every((path) =>
          existsSync(`/proc/${machine.childPid}/root/${path}`),
        )
        return isUp || undefined
      })
      await shell(SET_UP)
    })
    after(async () => {
      await machine[Symbol.asyncDispose]()
      const isEmpty = () =>
        readFileSync(`${cgroup}/cgroup.events`, 'utf8').includes('populated 0') || undefined
      await eventually('all its processes have ended', SOON_MS, isEmpty)
      await run(['find', cgroup, '-type', 'd', '-delete'])
      rmSync(root, { recursive: true })
    })

    it('have a unit that is valid', async () => {
      const verify = 'SYSTEMD_UNIT_PATH=/etc/systemd/system systemd-analyze verify lockkeeper@1.service 2>&1'
      assert.equal(await shell(verify), '')
    })

    it('are ready when systemctl has started them, also without a majority', async () => {
      assert.match(await shell('timeout 100 systemctl start lockkeeper@1; cat /var/log/node-1'), /is ready/)
      await shell('timeout 100 systemctl start lockkeeper@2 lockkeeper@3')
      assert.equal(await shell('lockkeeper lock hello --wait 1m -- echo only me'), 'only me\n')
    })

    it('are restarted by the watchdog if they hang, and not otherwise', async () => {
      await shell('systemctl reload lockkeeper@1')
      await shell('systemctl kill --signal STOP lockkeeper@3')
      await shell(
        `timeout 100 sh -c 'until [ $(grep -c "is ready" /var/log/node-3) = 2 ]; do sleep 0.2; done'`,
      )
      assert.deepEqual([await property(1, 'NRestarts'), await property(3, 'NRestarts')], ['0', '1'])
    })

    it('are restarted for as long as they cannot start', async () => {
      assert.equal(await property(1, 'StartLimitIntervalUSec'), '0')
    })

    it('stop in good order, and are not restarted with an invalid configuration', async () => {
      await shell('systemctl stop lockkeeper@1')
      assert.equal(await property(1, 'Result'), 'success')
      await shell('! systemctl start lockkeeper@4')
      assert.deepEqual(
        [await property(4, 'ExecMainStatus'), await property(4, 'ActiveState')],
        ['78', 'failed'],
      )
    })
  })
}
