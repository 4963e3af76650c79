// runner: full-only
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Cli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { CrontabFolder } from './crontab-folder.js'

const MINUTE_MS = 60_000
const NAMES = Array.from({ length: 30 }, (_, k) => `job${k}`)
const HOSTS = ['a', 'b', 'c']

/** Each run writes a line when it begins, each second, and when it ends. It ignores SIGTERM after noting it. */
function jobOf(name: string, k: number): string {
  const note = 'note() { echo "$LOCKKEEPER_NAME $LOCKKEEPER_DUE $LOCKKEEPER_TOKEN $HOST $1" >>ledger; }'
  const work = `for _ in $(seq ${15 + (k % 10)}); do sleep 1; note works; done`
  return `# lockkeeper: ${name}\n* * * * * ${note}; trap 'note signalled' TERM; note begins; ${work}; note ends`
}

interface LedgerLine {
  readonly name: string
  readonly dueMs: number
  readonly token: number
  readonly host: string
  readonly event: string
}

function readLedger(file: string): LedgerLine[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []
  return lines.map((line) => {
    const [name, due, token, host, event] = line.split(' ') as [string, string, string, string, string]
    return { name, dueMs: Date.parse(due), token: Number(token), host, event }
  })
}

it('thirty jobs on three hosts go through a deployment, a killed and a frozen host, and a killed leader', async (test) => {
  await using cluster = await LocalCluster.start({ nodes: 3 })
  using folder = new CrontabFolder(['CRON_TZ=UTC', ...NAMES.map(jobOf)].join('\n'))
  await using stack = new AsyncDisposableStack()
  const args = ['--connect', cluster.addresses, 'schedule', '--file', folder.file]
  const start = (host: string): Cli => stack.use(new Cli(args, { HOME: folder.home, HOST: host }))
  const hosts = new Map(HOSTS.map((host) => [host, start(host)]))
  const ledger = (): LedgerLine[] => readLedger(join(folder.home, 'ledger'))
  const linesOf = (event: string, dueMs: number): LedgerLine[] =>
    ledger().filter((line) => line.event === event && line.dueMs === dueMs)

  /** Waits until all jobs have begun for this time. Resolves with the host that has most of them. */
  async function busiestAt(dueMs: number): Promise<string> {
    const begun = await eventually(
      `all jobs begin for ${new Date(dueMs).toISOString()}`,
      3 * MINUTE_MS,
      () => {
        const lines = linesOf('begins', dueMs)
        return lines.length >= NAMES.length ? lines : undefined
      },
    )
    return [...Map.groupBy(begun, ({ host }) => host)].sort(([, a], [, b]) => b.length - a.length)[0]![0]
  }

  async function stop(host: string): Promise<void> {
    hosts.get(host)!.signal('SIGTERM')
    const { code, stderr } = await hosts.get(host)!.ended(MINUTE_MS)
    assert.equal(code, 0, stderr)
  }

  // The first time must be far enough away for the hosts to start.
  let timeMs = Math.floor((Date.now() + 15_000) / MINUTE_MS) * MINUTE_MS
  function nextTime(): number {
    timeMs += MINUTE_MS
    return timeMs
  }

  // The cluster prefers the host that has waited longest, so each of the three is replaced while it has runs.
  const deployed = new Set<string>()
  for (const _ of HOSTS) {
    const host = await busiestAt(nextTime())
    await stop(host)
    hosts.set(host, start(host))
    deployed.add(host)
  }
  assert.equal(deployed.size, HOSTS.length)

  const [killedMs, frozenMs, failoverMs] = [nextTime(), nextTime(), nextTime()]
  const killed = await busiestAt(killedMs)
  hosts.get(killed)!.signal('SIGKILL')
  hosts.set(killed, start(killed))

  // The host stays frozen until others have begun the next runs of its jobs.
  const frozen = await busiestAt(frozenMs)
  hosts.get(frozen)!.signal('SIGSTOP')
  await busiestAt(failoverMs)
  hosts.get(frozen)!.signal('SIGCONT')

  await (await cluster.leader()).kill()
  await busiestAt(nextTime())
  await Promise.all(HOSTS.map(stop))

  const lines = ledger()
  for (const [name, own] of Map.groupBy(lines, (line) => line.name)) {
    const times = own.filter(({ event }) => event === 'begins').map(({ dueMs }) => dueMs)
    assert.deepEqual(times, [...new Set(times)], `a time of ${name} has run twice`)
    const tokens = own.map(({ token }) => token)
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
      `runs of ${name} have overlapped`,
    )
  }
  const ended = new Set(lines.filter(({ event }) => event === 'ends').map(({ token }) => token))
  const signalled = new Set(lines.filter(({ event }) => event === 'signalled').map(({ token }) => token))
  const begun = lines.filter(({ event }) => event === 'begins')
  const cutOff = begun.filter(({ token }) => !ended.has(token) || signalled.has(token))
  const victims = begun.filter(
    ({ host, dueMs }) => (host === killed && dueMs === killedMs) || (host === frozen && dueMs === frozenMs),
  )
  assert.deepEqual(cutOff, victims)
  assert.deepEqual(
    victims.filter(({ token }) => ended.has(token)),
    [],
  )
  test.diagnostic(`${begun.length} runs have begun, and ${cutOff.length} were cut off with their hosts`)
})
