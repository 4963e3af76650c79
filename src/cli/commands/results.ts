import { createInterface } from 'node:readline/promises'
import { type Command, InvalidArgumentError } from 'commander'
import { ConnectError, RefusedError } from '../../client/errors.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { parseSize } from '../../platform/input/sizes.js'
import type {
  ForgetResultsRequest,
  ListResultUsersResponse,
  ResultUser,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { ClusterCalls } from '../cluster-calls.js'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { validName } from '../parsers.js'
import { formatBytes } from '../printing/bytes.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printError, printEscaped, printJson } from '../printing/print.js'
import { type Column, renderTable } from '../printing/table.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper results
  lockkeeper results --set-quota 256MiB
  lockkeeper results forget staging/

Results are what "once" and the idempotency middleware store for each key.
Each counts as its size, and as ${LIMITS.resultBytesMin} bytes at least. When the quota is used up,
new work is refused before it starts. Lowering the quota deletes nothing. Every
node keeps all results in memory. Setting the quota and seeing other users need
the permission "admin".

${exitCodesOfConnecting({ 0: 'shown, or set' })}`

const FORGET_HELP = `
Examples:
  lockkeeper results forget staging/orders/

It first shows the number of keys, and in a terminal it asks before it deletes
them. Keys that are running or unknown stay, and so do those that are done after
the count. It needs the permission "force", and leaves keys for which that is
denied.

${exitCodesOfConnecting({ 0: 'forgotten, or no such key is done', 75: 'the question was not answered with yes' })}`

const USER_COLUMNS: readonly Column<ResultUser>[] = [
  { title: 'USER', cell: ({ user }) => user || '(no credential)' },
  { title: 'RESULTS', cell: ({ count }) => String(count), align: 'right' },
  { title: 'SIZE', cell: ({ usedBytes }) => formatBytes(usedBytes), align: 'right' },
]

interface ResultsFlags extends JsonFlag {
  readonly setQuota?: number
}

export function addResults(program: Command): void {
  const results = program
    .command('results')
    .summary('show, limit or forget stored results')
    .description(
      'Shows how much of their quota the stored results and their largest users take, or sets the quota.',
    )
    .option('--set-quota <size>', `such as 256MiB; up to ${formatBytes(LIMITS.resultQuotaBytesMax)}`, size)
    .addOption(jsonOption())
    .addOption(connectOption())
    .enablePositionalOptions()
    .addHelpText('after', HELP)
    .action(show)
  results
    .command('forget')
    .summary('delete the keys that are done, so that their work can run again')
    .description('Deletes the keys with a prefix that are done. Their work can then run again.')
    .argument('<prefix>', 'beginning of the keys', validName)
    .addOption(connectOption())
    .addHelpText('after', FORGET_HELP)
    .action(forget)
}

async function show({ setQuota, json = false }: ResultsFlags, self: Command): Promise<void> {
  const usage = await withReaders(addressesOf(self), async ({ reader }) => {
    const results = (await reader.status(undefined)).results!
    if (setQuota === undefined) return results
    await reader.setResultQuota(setQuota)
    return { ...results, quotaBytes: setQuota }
  })
  const { count, usedBytes, quotaBytes } = usage
  const share = `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)} (${Math.floor((100 * usedBytes) / quotaBytes)}%)`
  if (!json) print(`Stored results: ${count}, using ${share}`)
  const largest = setQuota === undefined ? await largestUsers(addressesOf(self)) : undefined
  if (json) printJson({ ...usage, users: largest?.users })
  else if (largest?.users.length) print(`\n${renderTable(USER_COLUMNS, largest.users)}`)
  if (largest?.othersHidden) printError('other users are left out, because that needs the permission "admin"')
}

/**
 * Resolves with undefined if there is no leader or a node is too old. The caller then shows only the total.
 */
async function largestUsers(addresses: readonly string[]): Promise<ListResultUsersResponse | undefined> {
  using calls = new ClusterCalls(addresses)
  try {
    return await calls.call('listResultUsers', {})
  } catch (error) {
    const isMissing = error instanceof RefusedError && error.code === 'UNSUPPORTED'
    if (!isMissing && !(error instanceof ConnectError)) throw error
    printError(`the users are not shown: ${error.message}`)
    return undefined
  }
}

async function forget(prefix: string, _: unknown, self: Command): Promise<void> {
  using calls = new ClusterCalls(addressesOf(self))
  const { count, upTo } = await throughPages(calls, { prefix, after: 0, upTo: 0, confirmed: false })
  if (count === 0) return printEscaped(`No key that begins with "${prefix}" is done, so nothing was deleted.`)
  printEscaped(
    `Found ${formatCount(count, 'done key')} with the prefix "${prefix}". The work of a key that is forgotten can run again.`,
  )
  if (!(await isConfirmed())) throw new CliError(EXIT.tempFail, 'nothing was deleted')
  try {
    const deleted = await throughPages(calls, { prefix, after: 0, upTo, confirmed: true })
    print(`Forgot ${formatCount(deleted.count, 'key')}.`)
  } catch (error) {
    printError('some of the keys may have been deleted; run the command again to count the others')
    throw error
  }
}

async function throughPages(
  calls: ClusterCalls,
  first: ForgetResultsRequest,
): Promise<{ readonly count: number; readonly upTo: number }> {
  let count = 0
  for (let request = first; ;) {
    const page = await calls.call('forgetResults', request)
    count += page.count
    if (page.next === 0) return { count, upTo: page.upTo }
    request = { ...request, after: page.next, upTo: page.upTo }
  }
}

async function isConfirmed(): Promise<boolean> {
  if (!process.stdin.isTTY) return true
  using terminal = createInterface({ input: process.stdin, output: process.stderr })
  // Ctrl-C and Ctrl-D reject the promise, and count as no.
  const answer = await terminal.question('Forget them? [y/N] ').catch(() => '')
  return /^y(es)?$/i.test(answer.trim())
}

function size(text: string): number {
  const bytes = parseSize(text) ?? 0
  if (bytes >= 1 && bytes <= LIMITS.resultQuotaBytesMax) return bytes
  throw new InvalidArgumentError(
    `It must be a size with a unit, such as 256MiB, up to ${formatBytes(LIMITS.resultQuotaBytesMax)}.`,
  )
}
