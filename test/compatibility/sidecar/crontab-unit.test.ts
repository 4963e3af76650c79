// runner: full-only
import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { it } from 'node:test'
import { needsSystemd, SystemdMachine } from '../../packaging/release/systemd-machine.js'

const SET_UP = `
ln -s /release/dist/src/cli/main.js /usr/local/bin/lockkeeper
cd /etc/systemd/system
mkdir /etc/default && echo LOCKKEEPER_ADDRESSES=127.0.0.1:7101 >/etc/default/lockkeeper-jobs
printf '[Service]\\nExecStart=lockkeeper dev --temporary\\n' >cluster.service
sed s/User=jobs/User=root/ /release/cluster-configs/systemd/lockkeeper-jobs.service >lockkeeper-jobs.service
printf 'CRON_TZ=UTC\\nHOME=/run\\n# lockkeeper: payout\\n@yearly touch begun && sleep 5 && touch ended\\n' >/etc/lockkeeper-jobs.crontab
systemctl daemon-reload`

it('the unit for a crontab lets a run finish when it is stopped', { skip: needsSystemd }, async () => {
  await using machine = new SystemdMachine(resolve('.'))
  await machine.booted('package.json')
  copyFileSync(process.execPath, machine.pathOf('usr/local/bin/node'))
  await machine.shell(SET_UP)
  const verify = 'SYSTEMD_UNIT_PATH=/etc/systemd/system systemd-analyze verify lockkeeper-jobs.service 2>&1'
  assert.equal(await machine.shell(verify), '')
  await machine.shell('systemctl start cluster lockkeeper-jobs')
  await machine.shell(
    `timeout 50 sh -c 'until lockkeeper schedules run payout; do :; done; until [ -e /run/begun ]; do sleep 0.1; done'`,
  )
  await machine.shell('systemctl stop lockkeeper-jobs && test -e /run/ended')
  assert.equal(await machine.shell('systemctl show --value --property Result lockkeeper-jobs'), 'success\n')
  assert.match(await machine.shell('lockkeeper schedules payout'), /succeeded/)
})
