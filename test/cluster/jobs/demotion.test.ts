import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { sendSignal } from '../../../src/cli/jobs/job-processes.js'
import { listProcesses, processStat } from '../../../src/cli/jobs/process-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { needsLinux } from '../../support/needs.js'
import { HookedHost } from './hooked-host.js'
import { SOON_MS } from './sidecar-process.js'

const WITHOUT_RUNTIME = `exec "$NODE" --import 'data:text/javascript,process.execPath="/removed"' "$MAIN" "$@"`
const WITH_PID = 'echo $$ >pid; exec "$NODE" "$MAIN" "$@"'
const pidOn = ({ folder }: HookedHost): number => Number(readFileSync(`${folder}/pid`, 'utf8'))

describe('a host that was promoted', { skip: needsLinux('/proc'), concurrency: 2 }, () => {
  let cluster: LocalCluster
  let keeper: Keeper
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses)
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
  })
  after(async () => {
    await keeper.close()
    await cluster.stop()
  })
  const queued = ({ name }: HookedHost) =>
    eventually('it queues', SOON_MS, async () => (await keeper.get(name)).waiters[0])

  for (const [kind, test] of [
    ['sidecar', it],
    ['lock', fullTest],
  ] as const) {
    test(`is demoted if its ${kind} is killed, before the next one promotes it`, async () => {
      await using host = new HookedHost(cluster.directory)
      host.begin('slow-promotion')
      host.begin('slow-demotion')
      const killed = host[kind]()
      await host.logs(/promoting/)
      const { token } = (await keeper.get(host.name)).holders[0]!
      killed.signal('SIGKILL')
      await host.says(new RegExp(`^demoting (me)? ${token}$`, 'm'))
      await keeper.forceRelease(host.name)
      host[kind]()
      await host.says(/waiting up to 30.* for the --on-lost of an earlier/)
      host.recover()
      await host.logs(/promoted/)
      assert.equal(host.log, 'promoting lost demoted promoting promoted')
    })

    test(`is demoted once if its ${kind} is frozen, which waits for that when it wakes`, async () => {
      await using host = new HookedHost(cluster.directory)
      host.begin('slow-demotion')
      const frozen = host[kind]('--ttl', '4s')
      await host.logs(/promoted/)
      frozen.signal('SIGSTOP')
      await host.logs(/lost/)
      frozen.signal('SIGCONT')
      await host.says(/has not reported in time, so its supervisor runs --on-lost/)
      await host.says(/waiting for the --on-lost that the supervisor runs/)
      host.recover()
      if (kind === 'lock') assert.equal((await frozen.ended()).code, 74)
      await host.logs(
        kind === 'lock'
          ? /^promoting promoted lost demoted$/
          : /^promoting promoted lost demoted promoting promoted/,
      )
    })
  }

  it('is demoted again after a failure, while another leads and it stands again', async () => {
    await using host = new HookedHost(cluster.directory)
    const check = 'echo "the database is down" >/dev/stderr && test ! -e broken'
    host.sidecar('--check', check, '--check-interval', '100ms')
    await host.logs(/promoted/)
    host.begin('broken')
    await using _ = await keeper.lock(host.name)
    await host.logs(/(unhealthy broken ?){2}/)
    await host.says(/the check fails: its exit code is 1.*the database is down/)
    host.recover()
    await host.logs(/unhealthy demoted$/)
    await queued(host)
    assert.equal(host.isPrimary, false)
  })

  for (const [flags, runs] of [
    [[], 2],
    [['--on-lost-once'], 1],
  ] as const)
    fullTest(`gets ${runs} failing runs at a stop with the options "${flags}"`, async () => {
      await using host = new HookedHost(cluster.directory)
      host.begin('broken')
      const sidecar = host.sidecar(...flags)
      await host.logs(/promoted/)
      sidecar.signal('SIGTERM')
      assert.match((await sidecar.ended()).stderr, /exiting although --on-lost has not succeeded/)
      assert.equal(host.log, `promoting promoted${' stopped broken'.repeat(runs)}`)
    })

  fullTest('waits for an earlier demotion no longer than the timeout, and lets it finish', async () => {
    await using host = new HookedHost(cluster.directory)
    host.begin('slow-demotion')
    const killed = host.sidecar()
    await host.logs(/promoted/)
    killed.signal('SIGKILL')
    await host.logs(/lost/)
    await keeper.forceRelease(host.name)
    host.sidecar('--hook-timeout', '3s')
    await host.says(/going on, although .* still runs --on-lost/)
    await host.logs(/lost promoting promoted$/)
    host.recover()
    await host.logs(/promoted demoted$/)
  })

  fullTest('is demoted if first its supervisor is killed, and later its sidecar', async () => {
    await using host = new HookedHost(cluster.directory)
    host.launcher = WITH_PID
    const sidecar = host.sidecar()
    await host.logs(/promoted/)
    const supervisorBut = (old?: number) =>
      eventually('a supervisor runs', SOON_MS, () =>
        listProcesses('linux').find(
          ({ parent, name, pid }) => parent === pidOn(host) && name === 'job-supervisor' && pid !== old,
        ),
      )
    const { pid } = await supervisorBut()
    process.kill(pid, 'SIGKILL')
    await supervisorBut(pid)
    sidecar.signal('SIGKILL')
    await sidecar.ended()
    assert.equal(host.log, 'promoting promoted lost demoted')
  })

  fullTest(
    'is demoted without a supervisor, and its sidecar exits with 126 only if it has a command',
    async () => {
      await using host = new HookedHost(cluster.directory)
      host.launcher = WITHOUT_RUNTIME
      const sidecar = host.sidecar()
      await host.says(/warning: the supervisor cannot run/)
      await host.logs(/promoted/)
      sidecar.signal('SIGTERM')
      assert.equal((await sidecar.ended()).code, 0)
      assert.equal((await host.sidecar('--', 'true').ended()).code, 126)
      assert.equal(host.log, 'promoting promoted stopped demoted promoting promoted exited demoted')
    },
  )

  fullTest(
    'is demoted although --on-elected survives its kill, which is named',
    { skip: process.getuid?.() !== 0 && 'needs root' },
    async () => {
      await using host = new HookedHost(cluster.directory)
      host.launcher = 'exec setpriv --bounding-set -kill --inh-caps -kill "$NODE" "$MAIN" "$@"'
      const sidecar = host.sidecar('--on-elected', `setpriv --reuid 65534 sh -c 'echo $$; exec sleep 20'`)
      const { text: pid } = await sidecar.line(/^\d+$/)
      sidecar.signal('SIGKILL')
      await host.logs(/demoted/)
      process.kill(Number(pid), 'SIGKILL')
      await host.says(new RegExp(`could not stop .*pid ${pid}.* of --on-elected`))
    },
  )

  fullTest(
    'is demoted again after an --on-elected that has survived its kill',
    { skip: process.getuid?.() !== 0 && 'needs root' },
    async () => {
      await using host = new HookedHost(cluster.directory)
      host.launcher = 'exec setpriv --bounding-set -kill --inh-caps -kill "$NODE" "$MAIN" "$@"'
      const promote = `setpriv --reuid 65534 sh -c 'sleep 60 & echo $!; wait; echo promoted >&3' 3>>log`
      const { text: pid } = await host.sidecar('--on-elected', promote).line(/^\d+$/)
      await using _ = await keeper.lock(host.name, { steal: true })
      await host.logs(/demoted/)
      process.kill(Number(pid), 'SIGKILL')
      await host.logs(/promoted.* lost demoted$/)
      await host.says(/--on-lost has succeeded/)
    },
  )

  for (const [trouble, cause] of [
    ['stalled', 'dd if=/dev/zero of=pipe bs=1 count=2000000 oflag=nonblock'],
    ['closed', 'kill $(cat pid)'],
  ] as const)
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      const test = trouble === 'stalled' && signal === 'SIGKILL' ? it : fullTest
      test(`is demoted after ${signal} by a hook that prints, if stdout has ${trouble} in the term`, async () => {
        await using host = new HookedHost(cluster.directory)
        host.launcher = `mkfifo pipe; sleep 100 <pipe >&- 2>&- & echo $! >pid; ${host.launcher} >pipe`
        const sidecar = host.sidecar('--on-lost', 'trap "" PIPE; echo demoting && rm primary')
        await host.logs(/promoted/)
        spawnSync('sh', ['-c', cause], { cwd: host.folder })
        sidecar.signal(signal)
        await sidecar.ended().finally(() => sendSignal(pidOn(host), 'SIGKILL'))
        assert.equal(host.isPrimary, false)
      })
    }

  fullTest('gets one run with --on-lost-once, whose daemon can print after the exit', async () => {
    await using host = new HookedHost(cluster.directory)
    const daemon = 'while kill -0 $PPID; do sleep 0.1; done; echo late >/dev/stdout'
    const sidecar = host.sidecar('--on-lost-once', '--on-lost', `echo ran >>log; (${daemon}) & exit 141`)
    await host.logs(/promoted/)
    sidecar.signal('SIGTERM')
    assert.match((await sidecar.ended()).stdout, /^late$/m)
    assert.equal(host.log, 'ran promoting promoted ran')
  })

  it('has stayed a standby through a reload', async () => {
    await using host = new HookedHost(cluster.directory)
    const rival = await keeper.lock(host.name)
    const sidecar = host.sidecar('--', 'sh', '-c', 'echo works; sleep 100')
    await queued(host)
    sidecar.signal('SIGHUP')
    sidecar.signal('SIGUSR2')
    await rival.release()
    await sidecar.line(/works/)
  })

  fullTest('does not stay a standby when its terminal has gone', async () => {
    await using host = new HookedHost(cluster.directory)
    await using _ = await keeper.lock(host.name)
    host.launcher = `exec script -qc 'echo $$ >pid; exec "$NODE" "$MAIN" elect ${host.name} me --forever -- true' /dev/null`
    const terminal = host.sidecar()
    await queued(host)
    terminal.signal('SIGKILL')
    await eventually('it ends', SOON_MS, () => processStat(pidOn(host))?.isZombie !== false || undefined)
    assert.deepEqual((await keeper.get(host.name)).waiters, [])
  })
})
