import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import { createConnector } from '../../client/connection/connector.js'
import { ConnectError } from '../../client/errors.js'
import { Operator } from '../../client/reading/operator.js'
import { ConfigError } from '../../platform/config/config-error.js'
import { CliError, EXIT } from '../exit-codes.js'
import { MemberSync, type SyncOutcome } from '../member-sync.js'
import { configOption } from '../options.js'
import { duration } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printError } from '../printing/print.js'

const POLL_MS = 500
const REPLY_MS = 2_000

const HELP = `
Examples:
  lockkeeper members sync --config lockkeeper.yaml
  lockkeeper members sync --config lockkeeper.yaml --before-rollout

It connects to the nodes in the file. Those that are not members must be
running: each is added, and becomes a voter when it has caught up. A node that
was removed may return, with its data or without. Members that the file does not
list are removed: stop them afterwards. If you interrupt it, run it again.

With --before-rollout, it first checks that the listed voters keep a majority
while they are restarted one by one, the highest number first. Then it only
removes members. It also passes if every node waits with an empty directory.
The Helm chart runs this before each upgrade.

${exitCodesOfConnecting({
  0: 'the members are those of the file, or the rollout may begin',
  69: 'no node answered, or the cluster is overloaded',
  75: 'nothing could be changed within the timeout: see stderr',
  78: 'the configuration is invalid, or is that of another cluster',
})}`

interface SyncFlags {
  readonly config: string
  readonly beforeRollout?: boolean
  readonly timeout: number
}

export function addMembersSync(members: Command): void {
  members
    .command('sync')
    .summary('add and remove nodes to match a configuration')
    .description('Makes the nodes in a configuration file the voters of their cluster.')
    .addOption(configOption())
    .option('--before-rollout', 'add no node, and refuse an unsafe rolling restart')
    .addOption(
      new Option('--timeout <duration>', 'give up after this long without a change')
        .argParser(duration(1_000, 86_400_000))
        .default(60_000, '1m'),
    )
    .addHelpText('after', HELP)
    .action(async ({ config: file, beforeRollout = false, timeout }: SyncFlags) => {
      const { loadCluster } = await import('../../platform/config/config.js')
      const { sizeProblem } = await import('../../platform/config/config-schema.js')
      const { cluster, nodes, yaml } = loadCluster(file)
      const text = sizeProblem(nodes.length)
      if (text !== undefined)
        throw new ConfigError(file, [{ line: yaml.lineOf(['nodes']), key: 'nodes', text }])
      using operator = new Operator(nodes.map(({ client }) => client))
      const connector = createConnector()
      const sync = new MemberSync({
        clusterId: cluster.id,
        nodes,
        beforeRollout,
        operator,
        identify: ({ client }) => connector.call(client, 'getStatus', {}, REPLY_MS),
      })
      await runToEnd(sync, timeout).finally(() => connector.close())
      print(beforeRollout ? 'The rollout may begin.' : `The voters are the nodes in ${file}.`)
    })
}

async function runToEnd(sync: MemberSync, timeoutMs: number): Promise<void> {
  let changedAtMs = performance.now()
  let reported = ''
  for (;;) {
    const isLast = performance.now() - changedAtMs > timeoutMs
    const outcome = await sync.step().catch((error: unknown): SyncOutcome => {
      if (isLast || !(error instanceof ConnectError)) throw error
      return { kind: 'waiting', message: error.message }
    })
    if (outcome.kind === 'done') return
    const { kind, message } = outcome
    if (kind === 'changed') {
      print(message)
      changedAtMs = performance.now()
      continue
    }
    if (isLast) throw new CliError(EXIT.tempFail, `${message}. Correct that, and try again`)
    if (message !== reported) printError(`waiting: ${message}`)
    reported = message
    await sleep(POLL_MS)
  }
}
