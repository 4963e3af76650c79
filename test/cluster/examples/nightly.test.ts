// runner: full-only
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Example } from './page.js'

const HOST_A = 'node dist/examples/nightly.js host-a 2000'
const HOST_B = 'node dist/examples/nightly.js host-b 2000'
const SCRIPT = 'examples/nightly.sh echo the report is written'
const SCRIPT_LATER = 'examples/nightly.sh echo the same on the other host'
const PERIOD_MS = 2_000
const RUNS = 5
const MAIN = fileURLToPath(new URL('../../../src/cli/main.js', import.meta.url))

describe('cron on two hosts', { timeout: 120_000 }, () => {
  let cluster: LocalCluster
  let bin: string

  before(async () => {
    cluster = await LocalCluster.start()
    bin = await mkdtemp(join(tmpdir(), 'lockkeeper-bin-'))
    const command = `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`
    await writeFile(join(bin, 'lockkeeper'), command, { mode: 0o755 })
  })
  after(async () => {
    await cluster?.stop()
    await rm(bin, { recursive: true, force: true })
  })

  function start(command: string, insteadOf = {}, env = {}): Example {
    const PATH = `${bin}:${process.env.PATH}`
    return new Example(command, { LOCKKEEPER_ADDRESSES: cluster.addresses, PATH, ...env }, insteadOf)
  }

  it('runs the job once per period, also after the host that ran it last is killed', async () => {
    const hosts = [start(HOST_A), start(HOST_B)]
    await using a = hosts[0]!
    await using b = hosts[1]!
    const runs = () =>
      hosts
        .flatMap((host) => host.lines.filter(({ text }) => text.includes(' begins ')))
        .map(({ text, atMs }) => ({ token: Number(text.split(' ').at(-1)), atMs }))
        .sort((one, other) => one.token - other.token)
    const some = await eventually('some runs', 30_000, () => (runs().length >= RUNS ? runs() : undefined))
    const periods = (some[RUNS - 1]!.atMs - some[0]!.atMs) / PERIOD_MS
    // What is seen here of a run may come a little late; if both ran it, half of the periods would do.
    assert.ok(periods > (RUNS - 1) * 0.75, JSON.stringify(some))
    const last = runs().at(-1)!
    const [victim, survivor] = a.lines.some(({ text }) => text.endsWith(` ${last.token}`)) ? [a, b] : [b, a]
    const before = survivor.lines.length
    victim.signal('SIGKILL')
    await survivor.line(/^host-[ab] begins with token \d+$/, before)
    await survivor.line(/^host-[ab] has written the report$/, before)
    await survivor.printsAsShown()
    survivor.signal('SIGTERM')
    assert.deepEqual((await survivor.ended()).code, 0)
  })

  it('reports a job that fails on the command line', async () => {
    await using failing = start(SCRIPT, { echo: 'no-such-command' }, { AT_LEAST: '1ms' })
    assert.equal((await failing.ended()).code, 127)
    // The next test needs a job that has not run within the hour.
    assert.equal((await runCli(['--connect', cluster.addresses, 'schedules', 'forget', 'payout'])).code, 0)
  })

  it('finds the name taken on the second host, also after the job has ended', async () => {
    await using first = start(SCRIPT)
    await first.endsAsShown()
    await using second = start(SCRIPT_LATER)
    await second.printsAsShown()
    assert.equal((await second.ended()).code, 0)
  })
})
