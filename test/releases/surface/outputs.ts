/** What programs read from a running cluster: the JSON of the commands, and the metrics. */
import { join } from 'node:path'
import { mock } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createProgram } from '../../../src/cli/program.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { Cli } from '../../support/harness/cli.js'
import { keysOf } from './settings.js'

export async function outputsSurface(): Promise<string[]> {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const lines = await whileRunning(cluster)
  await cluster.node(1).stop()
  return [...lines, ...(await jsonOf('verify', '--data', cluster.dataDirectory(1)))]
}

async function whileRunning(cluster: LocalCluster): Promise<string[]> {
  const to = ['--connect', cluster.addresses]
  await using keeper = await connect(cluster.addresses, { ttlMs: 600_000 })
  const lines = await watchedJson(keeper, to)
  await keeper.once('done', () => 'result', { ttl: '1h' })
  await keeper.semaphore('pool', { capacity: 2 }).acquire()
  await keeper.suspend('held', { note: 'maintenance' })
  keeper.lock('held', { waitMs: 600_000 }).catch(() => undefined)
  await keeper.lock('behind the waiter')
  await run('role', 'set', 'reader', '--allow', 'read', '--limit', 'watches=1', ...to)
  await run('user', 'set', 'viewer', '--role', 'reader', ...to)
  await run('token', 'create', 'viewer', ...to)
  for (const command of ['locks', 'sessions', 'status', 'members', 'auth'])
    lines.push(...(await jsonOf(command, ...to)))
  for (const name of ['held', 'done', 'pool', 'team']) lines.push(...(await jsonOf('show', name, ...to)))
  lines.push(...(await jsonOf('group list', 'team', ...to)))
  lines.push(...(await jsonOf('backup', join(cluster.directory, 'backup'), ...to)))
  const response = await fetch(`http://${cluster.adminAddresses[0]}/metrics`)
  return [...lines, ...metricsIn(await response.text())]
}

/** These commands never end, so each has a process of its own. */
async function watchedJson(keeper: Keeper, to: readonly string[]): Promise<string[]> {
  await using watch = new Cli(['watch', 'held', '--json', ...to])
  await using group = new Cli(['group', 'watch', 'team', '--json', ...to])
  const watches = Object.entries({ watch, 'group watch': group })
  const lines: string[] = []
  const take = async (pattern: RegExp): Promise<void> => {
    for (const [command, cli] of watches)
      lines.push(...keysOf(JSON.parse((await cli.line(pattern)).text), `json ${command} `))
  }
  await take(/^{/)
  await keeper.lock('held', { label: 'first change' })
  await keeper.group('team').join('first change')
  await take(/first change/)
  return lines
}

async function jsonOf(command: string, ...args: string[]): Promise<string[]> {
  const output = await run(...command.split(' '), '--json', ...args)
  const lines = output.trim().split('\n')
  return lines.flatMap((line) => keysOf(JSON.parse(line), `json ${command} `))
}

/** Runs a command in this process to save the start of another. The test runner writes to stdout too, but no strings. */
async function run(...args: string[]): Promise<string> {
  let output = ''
  const write = process.stdout.write.bind(process.stdout)
  const capture = mock.method(process.stdout, 'write', (chunk: string | Uint8Array, ...others: []) => {
    if (typeof chunk !== 'string') return write(chunk, ...others)
    output += chunk
    return true
  })
  const quiet = mock.method(process.stderr, 'write', () => true)
  try {
    await createProgram(args).parseAsync(args, { from: 'user' })
    return output
  } finally {
    capture.mock.restore()
    quiet.mock.restore()
  }
}

function metricsIn(page: string): string[] {
  const types = [...page.matchAll(/^# TYPE (lockkeeper_\w+) (\w+)/gm)]
  const series = [...page.matchAll(/^(lockkeeper_\w+){(.*)}/gm)]
  return [
    ...types.map(([, name, type]) => `metric ${name}: ${type}`),
    ...series.flatMap(([, name, labels]) =>
      [...labels!.matchAll(/(\w+)="/g)].map(([, label]) => `metric ${name}: label ${label}`),
    ),
  ]
}
