import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { blocksOf } from '../../support/pages.js'
import { needsSystemd, SystemdMachine } from './systemd-machine.js'

/** "Setting up" of docs/operate/install.md with the archive, and a watchdog that is quicker. */
const SET_UP = `
scp() { cp /release/lockkeeper-*-linux-*.tar.gz "$1"; }
ssh() { sh -c "$2"; }
${blocksOf('docs/operate/install.md', { heading: 'The archive' })[1]!.code}
install_node 1
sed 's|\\./data/secure|/var/lib/lockkeeper|; s|\\./certs|/etc/certs|' /opt/lockkeeper-*/cluster-configs/secure.yaml >/etc/lockkeeper.yaml
lockkeeper certs init --config /etc/lockkeeper.yaml --directory /etc/certs
chown -R lockkeeper /etc/certs
for n in 1 2 3; do lockkeeper init --config /etc/lockkeeper.yaml --node $n; done
cd /etc/systemd/system
mkdir lockkeeper@.service.d
printf '[Service]\\nWatchdogSec=15\\nStandardOutput=append:/var/log/node-%%i\\n' >lockkeeper@.service.d/test.conf
systemctl daemon-reload`

/** `release` is the directory with the files of a release. */
export function systemdSuite(release: string): void {
  describe('three nodes with TLS under systemd', { skip: needsSystemd }, () => {
    let machine: SystemdMachine

    const shell = (script: string): Promise<string> =>
      machine.shell(script, { LOCKKEEPER_TLS: '/etc/certs/clients/admin' })
    const property = async (node: number, name: string): Promise<string> =>
      (await shell(`systemctl show --value --property ${name} lockkeeper@${node}`)).trim()

    before(async () => {
      machine = new SystemdMachine(release)
      await machine.booted('SHA256SUMS')
      await shell(SET_UP)
    })
    after(() => machine[Symbol.asyncDispose]())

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
