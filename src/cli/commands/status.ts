import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import { createConnector } from '../../client/connection/connector.js'
import type { NodeConnector } from '../../client/connection/node-connector.js'
import { type Connector, LockkeeperError } from '../../client/index.js'
import { toNodeInfo } from '../../client/reading/info.js'
import { exitCodeOf } from '../errors.js'
import { EXIT } from '../exit-codes.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { duration } from '../parsers.js'
import {
  followerOf,
  hasLeader,
  leaderOf,
  type Report,
  rivalsIn,
  rowsOf,
  spansElection,
  statusJson,
} from '../printing/cluster.js'
import { statusText } from '../printing/cluster-text.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { missingVotersText } from '../printing/missing-voters.js'
import { print, printJson } from '../printing/print.js'

const REPLY_MS_MAX = 2_000
/** The most repeated requests to a load balancer: enough for round-robin to reach seven nodes. */
const REPEATS_MAX = 7
const POLL_MS = 200
const DAY_MS = 86_400_000

const NO_ACCESS_CONTROL = [
  'Access control is off: every client with a credential may do everything.',
  '  See "Enable it in an existing cluster" in docs/operate/access-control.md.',
]

const HELP = `
Examples:
  lockkeeper status
  lockkeeper status --json | jq .leader
  lockkeeper status --wait 1m                 in a script that starts nodes

COMMITTED and APPLIED are log indexes. DISK FREE and HEAP FREE are what is left
above the reserve of the node: at 0, it accepts no new sessions and locks.

${exitCodesOfConnecting({ 0: 'there is a leader', 78: 'nodes of two clusters with the same name answered' })}`

interface StatusFlags extends JsonFlag {
  readonly wait: number
}

export function addStatus(program: Command): void {
  program
    .command('status')
    .summary('show the nodes and the leader')
    .description('Shows the state of every node, and which one is the leader.')
    .addOption(jsonOption())
    .option(
      '--wait <duration>',
      'first wait until there is a leader, at most for this long',
      duration(1, DAY_MS),
      0,
    )
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async ({ json = false, wait }: StatusFlags, self: Command) => {
      const connector = createConnector()
      const endMs = performance.now() + wait
      let reports = await askAll(connector, addressesOf(self))
      while ((!hasLeader(reports) || spansElection(reports)) && performance.now() < endMs) {
        await sleep(POLL_MS)
        reports = await askAll(connector, addressesOf(self))
      }
      const warnings = json
        ? []
        : [...(await votersWarning(connector, reports)), ...(await accessWarning(connector, reports))]
      connector.close()
      if (json) printJson(statusJson(reports))
      else print(statusText(reports, warnings))
      if (rivalsIn(reports) !== undefined) process.exitCode = EXIT.config
      else if (!hasLeader(reports)) process.exitCode = EXIT.unavailable
    })
}

/** Returns the leader's report, or else a follower's. */
function bestReport(reports: readonly Report[]): Extract<Report, { status: unknown }> | undefined {
  const known = leaderOf(reports) ?? followerOf(reports)
  return reports.filter((each) => 'status' in each).find(({ status }) => status === known)
}

/**
 * Returns a warning about missing voters. This takes another call, because a status does not say which
 * members vote.
 */
async function votersWarning(connector: NodeConnector, reports: readonly Report[]): Promise<string[]> {
  const report = bestReport(reports)
  if (report === undefined) return []
  try {
    return missingVotersText((await connector.call(report.address, 'listMembers', {}, REPLY_MS_MAX)).members)
  } catch (error) {
    if (!(error instanceof LockkeeperError)) throw error
    return []
  }
}

/** Returns a warning if a TLS cluster has access control off, and none if the policy is unreadable. */
async function accessWarning(
  connector: Pick<Connector, 'call'>,
  reports: readonly Report[],
): Promise<string[]> {
  const report = bestReport(reports)
  if (!report?.status.certificateExpiresMs) return []
  try {
    const { policy } = await connector.call(report.address, 'getAccessPolicy', {}, REPLY_MS_MAX)
    return policy?.enabled ? [] : NO_ACCESS_CONTROL
  } catch (error) {
    if (!(error instanceof LockkeeperError)) throw error
    return []
  }
}

/**
 * Asks the nodes at `addresses` for their status, and then all members that they know. If some members don't
 * reply, a non-member address is asked repeatedly, in case it is a load balancer.
 */
export async function askAll(
  connector: Pick<Connector, 'call'>,
  addresses: readonly string[],
): Promise<Report[]> {
  const reports = await askEach(connector, addresses)
  const members = reports.flatMap(membersKnownTo)
  const shared = reports.find((report) => 'status' in report && !members.includes(report.address))
  for (let k = 0; shared !== undefined && k < REPEATS_MAX; k++) {
    if (rowsOf(reports).every(({ status }) => status !== undefined)) break
    const report = await ask(connector, shared.address)
    if ('status' in report) reports.push(report)
  }
  return reports
}

async function askEach(
  connector: Pick<Connector, 'call'>,
  addresses: readonly string[],
  asked: Set<string> = new Set(),
): Promise<Report[]> {
  const fresh = [...new Set(addresses)].filter((address) => !asked.has(address))
  if (fresh.length === 0) return []
  for (const address of fresh) asked.add(address)
  const reports = await Promise.all(fresh.map((address) => ask(connector, address)))
  return [...reports, ...(await askEach(connector, reports.flatMap(membersKnownTo), asked))]
}

async function ask(connector: Pick<Connector, 'call'>, address: string): Promise<Report> {
  try {
    return { address, status: toNodeInfo(await connector.call(address, 'getStatus', {}, REPLY_MS_MAX)) }
  } catch (error) {
    // Rethrow a permission error, because the node is up and every other node would refuse too.
    const isDenied = exitCodeOf(error) === EXIT.noPermission
    if (isDenied || !(error instanceof LockkeeperError)) throw error
    return { address, problem: error.message, isRunning: error.code === 'NO_LEADER' }
  }
}

function membersKnownTo(report: Report): string[] {
  const members = 'status' in report ? (report.status.topology?.members ?? []) : []
  return members.map(({ clientAddress }) => clientAddress).filter((address) => address !== '')
}
