import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import { RefusedError } from '../../client/errors.js'
import { type LeaderView, Operator } from '../../client/reading/operator.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { CliError, EXIT } from '../exit-codes.js'
import { findMember, promoteMember } from '../members.js'
import { addressesOf, connectOption } from '../options.js'
import { address, duration, nodeNumber } from '../parsers.js'
import { exitCodesOfChanging } from '../printing/help.js'
import { print, printError } from '../printing/print.js'

const CATCH_UP_POLL_MS = 500
/** Progress is reported only after this delay, because most nodes catch up sooner. */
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
        const member = { id: incarnationIn(await operator.members(), id), peerAddress, clientAddress }
        await operator.change(
          'addMember',
          member,
          (seen) => findMember(seen, incarnationIn(seen, id)) !== undefined,
        )
        print(`Node ${id} is a member now.`)
        if (learner) return
        print(`Node ${memberName(await promoteWhenCaughtUp(operator, id, timeout))} is a voter now.`)
      },
    )
}

/**
 * Returns the node's current member id, which includes an incarnation if its number was used before with
 * another disk.
 */
function incarnationIn({ members }: LeaderView, node: number): number {
  return members.findLast(({ id }) => numberOf(id) === node)?.id ?? node
}

/** Resolves with the id of the promoted member. Rejects if the node makes no progress for `timeoutMs`. */
async function promoteWhenCaughtUp(operator: Operator, node: number, timeoutMs: number): Promise<number> {
  let match = 0
  const beganMs = performance.now()
  let progressAtMs = beganMs
  let isReported = false
  for (; ; await sleep(CATCH_UP_POLL_MS)) {
    const seen = await operator.members()
    const id = incarnationIn(seen, node)
    const { matchIndex = 0 } = findMember(seen, id) ?? {}
    if (matchIndex > match) progressAtMs = performance.now()
    match = matchIndex
    try {
      await promoteMember(operator, id)
      return id
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error
      const isReplaced = error.code === 'INVALID' && incarnationIn(await operator.members(), node) !== id
      if (!isReplaced && error.code !== 'NOT_READY' && error.code !== 'BUSY') throw error
      if (performance.now() - progressAtMs > timeoutMs) {
        const remedy = `It stays a learner: repeat this command, or undo it with "lockkeeper members remove ${memberName(id)}"`
        throw new CliError(EXIT.tempFail, `${error.message}. ${remedy}`, { cause: error })
      }
      if (!isReported && performance.now() - beganMs > QUIET_MS) {
        printError(`waiting: ${error.message}`)
        isReported = true
      }
    }
  }
}
