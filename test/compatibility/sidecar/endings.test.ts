// runner: full-only

/** Every way in which a sidecar ends, in every phase of a term. */
import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { HookedHost } from '../../cluster/jobs/hooked-host.js'
import { SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { eventually } from '../../support/harness/eventually.js'
import { needsLinux } from '../../support/needs.js'

interface SidecarEnding {
  readonly signal: NodeJS.Signals
  readonly launcher?: string
  /** It must exit with this. */
  readonly code?: number
}

const THROWS = 'data:text/javascript,process.on("SIGURG", () => { throw new Error("a bug") })'
/** Descriptor 3 is the only reader of the pipe, and 4 writes to it. */
const PIPE = 'mkfifo pipe; exec 3<>pipe 4>pipe'
const stopWithOutput = (setUp: string): SidecarEnding => ({
  signal: 'SIGTERM',
  code: 0,
  launcher: `${setUp}; exec "$NODE" "$MAIN" "$@" >&4 2>&4`,
})

const ENDINGS: Record<string, SidecarEnding> = {
  SIGTERM: { signal: 'SIGTERM', code: 0 },
  SIGINT: { signal: 'SIGINT', code: 0 },
  SIGQUIT: { signal: 'SIGQUIT', code: 0 },
  // Without a terminal, the sidecar does not take its redirected output for nohup.
  SIGHUP: { signal: 'SIGHUP', code: 0, launcher: 'exec setsid "$NODE" "$MAIN" "$@"' },
  SIGUSR2: { signal: 'SIGUSR2' },
  SIGALRM: { signal: 'SIGALRM' },
  SIGABRT: { signal: 'SIGABRT' },
  SIGSEGV: { signal: 'SIGSEGV' },
  SIGKILL: { signal: 'SIGKILL' },
  'an exception': { signal: 'SIGURG', code: 1, launcher: `exec "$NODE" --import '${THROWS}' "$MAIN" "$@"` },
  'a freeze': { signal: 'SIGSTOP' },
  'a stop with full output': stopWithOutput('exec 4>/dev/full'),
  'a stop with closed output': stopWithOutput(`${PIPE} 3<&-`),
  'a stop with stalled output': stopWithOutput(
    `${PIPE}; dd if=/dev/zero of=pipe bs=4096 count=1024 oflag=nonblock`,
  ),
  'SIGKILL with closed output': { signal: 'SIGKILL', launcher: stopWithOutput(`${PIPE} 3<&-`).launcher! },
}
const PHASES = ['standby', 'promoting', 'leading', 'running', 'demoting', 'repeating'] as const

describe('a sidecar leaves its host demoted, and its name to another', {
  skip: needsLinux('/proc'),
  concurrency: 3,
}, () => {
  let cluster: LocalCluster
  let keeper: Keeper
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses)
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
  })
  after(async () => {
    await keeper.close({ waitFor: 'work' })
    await cluster.stop()
  })
  const queued = ({ name }: HookedHost) =>
    eventually('it queues', SOON_MS, async () => (await keeper.get(name)).waiters[0])

  for (const [title, { signal, launcher, code }] of Object.entries(ENDINGS)) {
    const isOrderly = code === 0
    for (const phase of PHASES)
      it(`after ${title} in the phase "${phase}"`, async () => {
        await using host = new HookedHost(cluster.directory)
        host.launcher = launcher ?? host.launcher
        if (phase === 'standby') await keeper.lock(host.name)
        if (phase === 'promoting') host.begin('slow-promotion')
        if (phase === 'demoting') host.begin('slow-demotion')
        if (phase === 'repeating') host.begin('broken')
        const command = phase === 'running' ? ['--', 'sh', '-c', 'echo running >>log; exec sleep 100'] : []
        const sidecar = host.sidecar('--ttl', '4s', '--resign-on-request', ...command)
        if (phase === 'standby') {
          await queued(host)
          sidecar.signal(signal)
          await eventually(
            'it leaves',
            SOON_MS,
            async () => (await keeper.get(host.name)).waiterCount === 0 || undefined,
          )
          if (signal !== 'SIGSTOP') await sidecar.ended()
          return assert.equal(host.log, '')
        }
        await host.logs(phase === 'promoting' || phase === 'running' ? new RegExp(phase) : /promoted/)
        const rival = keeper.lock(host.name)
        await queued(host)
        if (phase === 'demoting' || phase === 'repeating') {
          await keeper.requestRelease(host.name)
          await host.logs(phase === 'demoting' ? /requested/ : /broken/)
        }

        sidecar.signal(signal)
        if (isOrderly || phase !== 'promoting') host.recover()
        await host.logs(/demoted/)
        host.recover()
        await rival
        // It survives a freeze, and the signals that it passes on to its command.
        if (signal === 'SIGSTOP' || (phase === 'running' && ['SIGUSR2', 'SIGALRM'].includes(signal))) {
          sidecar.signal('SIGCONT')
          await queued(host)
          sidecar.signal('SIGTERM')
        }
        const ended = await sidecar.ended()
        assert.deepEqual([host.isPrimary, ended.code], [false, code ?? ended.code], ended.stderr)
        if (phase !== 'demoting' && phase !== 'repeating')
          assert.match(host.log, /^promoting (promoted )?(running )?(lost|stopped|exited) demoted$/)
      })
  }
})
