import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import { RefusedError } from '../../client/errors.js'
import { Operator } from '../../client/reading/operator.js'
import { CliError, EXIT } from '../exit-codes.js'
import { findMember, promoteMember } from '../members.js'
import { addressesOf, connectOption } from '../options.js'
import { address, duration, nodeNumber } from '../parsers.js'
import { exitCodesOfChanging } from '../printing/help.js'
import { print, printError } from '../printing/print.js'

const CATCH_UP_POLL_MS = 500
/** Most nodes have caught up by then, and nobody needs to hear of it. */
const QUIET_MS = 3_000

const HELP = `
Examples:
  lockkeeper serve --config node-4.yaml --node 4              on the new machine
  lockkeeper members add 4 10.0.0.4:7204 10.0.0.4:7104        on any machine

The node joins as a learner, which receives the log but cannot vote. When it has
caught up, it becomes a voter, and the command exits. If you interrupt it,
continue with "lockkeeper members promote".

${exitCodesOfChanging({
  0: 'the node is a voter, or a learner with --learner',
  75: 'the node cannot be reached, or too few voters are running',
})}`

interface AddFlags {
  readonly learner?: boolean
  /** In ms. */
  readonly timeout: number
}

export function addMembersAdd(members: Command): void {
  members
    .command('add')
    .summary('add a node to the cluster')
    .description('Adds a node that waits with an empty data directory.')
    .argument('<id>', 'number of the new node; never reuse that of a removed node', nodeNumber)
    .argument('<peer>', 'host:port at which other nodes reach it', address)
    .argument('<client>', 'host:port at which clients reach it', address)
    .option('--learner', 'do not make it a voter')
    .addOption(
      new Option('--timeout <duration>', 'give up when it has received nothing for this long')
        .argParser(duration(1_000, 86_400_000))
        .default(60_000, '1m'),
    )
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(
      async (
        id: number,
        peerAddress: string,
        clientAddress: string,
        { learner = false, timeout }: AddFlags,
        self: Command,
      ) => {
        using operator = new Operator(addressesOf(self))
        const member = { id, peerAddress, clientAddress }
        await operator.change('addMember', member, (seen) => findMember(seen, id) !== undefined)
        print(`Node ${id} is a member now.`)
        if (learner) return
        await promoteWhenCaughtUp(operator, id, timeout)
        print(`Node ${id} is a voter now.`)
      },
    )
}

/** Rejects if it makes no progress for `timeoutMs`: then it is not running, or cannot be reached. */
async function promoteWhenCaughtUp(operator: Operator, id: number, timeoutMs: number): Promise<void> {
  let match = 0
  const beganMs = performance.now()
  let progressAtMs = beganMs
  let isReported = false
  for (;;) {
    try {
      return await promoteMember(operator, id)
    } catch (error) {
      const isBehind = error instanceof RefusedError && error.code === 'NOT_READY'
      if (!isBehind) throw error
      if (performance.now() - progressAtMs > timeoutMs) {
        const remedy = `It stays a learner: repeat this command, or undo it with "lockkeeper members remove ${id}"`
        throw new CliError(EXIT.tempFail, `${error.message}. ${remedy}`, { cause: error })
      }
      if (!isReported && performance.now() - beganMs > QUIET_MS) {
        printError(`waiting: ${error.message}`)
        isReported = true
      }
    }
    await sleep(CATCH_UP_POLL_MS)
    const { matchIndex = 0 } = findMember(await operator.members(), id) ?? {}
    if (matchIndex > match) progressAtMs = performance.now()
    match = matchIndex
  }
}
