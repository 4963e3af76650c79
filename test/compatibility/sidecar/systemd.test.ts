// runner: full-only

import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { it } from 'node:test'
import { SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { needsSystemd, SystemdMachine } from '../../packaging/release/systemd-machine.js'
import { eventually } from '../../support/harness/eventually.js'

/** Two copies of the unit stand for two hosts, each with a mailer of its own. */
const SET_UP = `
ln -s /release/dist/src/cli/main.js /usr/local/bin/lockkeeper
cd /etc/systemd/system
mkdir /etc/default && echo LOCKKEEPER_ADDRESSES=127.0.0.1:7101 >/etc/default/mailer-election
printf '[Service]\\nExecStart=lockkeeper dev --temporary\\n' >cluster.service
for host in a b; do
  printf '[Service]\\nExecStart=sleep 1000\\n' >mailer-$host.service
  sed -E "s/(start|stop) mailer/&-$host/g" /release/cluster-configs/sidecar/mailer-election.service >election-$host.service
done
systemctl daemon-reload`

it('the unit for a sidecar runs a service on one host', { skip: needsSystemd }, async () => {
  await using machine = new SystemdMachine(resolve('.'))
  await machine.booted('package.json')
  copyFileSync(process.execPath, machine.pathOf('usr/local/bin/node'))
  await machine.shell(SET_UP)
  const runsOnlyOn = (host: string) =>
    eventually(`the mailer runs on "${host}"`, SOON_MS, async () => {
      const states = await machine.shell('systemctl is-active mailer-a mailer-b || :')
      const active = ['a', 'b'].filter((_, k) => states.split('\n')[k] === 'active').join(' and ')
      assert.notEqual(active, 'a and b')
      return active === host || undefined
    })

  assert.equal(
    await machine.shell(
      'SYSTEMD_UNIT_PATH=/etc/systemd/system systemd-analyze verify election-a.service 2>&1',
    ),
    '',
  )
  await machine.shell('systemctl start mailer-a election-a')
  await runsOnlyOn('')
  await machine.shell('systemctl start cluster')
  await runsOnlyOn('a')
  await machine.shell('systemctl start election-b; systemctl stop election-a')
  assert.equal(await machine.shell('systemctl show --value --property Result election-a'), 'success\n')
  await runsOnlyOn('b')
  await machine.shell('systemctl start election-a')
  await machine.shell(
    `timeout 50 sh -c 'until lockkeeper show mailer --json | grep -Eq "waiterCount.: ?1"; do :; done'`,
  )
  await machine.shell('systemctl kill --signal KILL election-b')
  await runsOnlyOn('')
  await runsOnlyOn('a')
})
