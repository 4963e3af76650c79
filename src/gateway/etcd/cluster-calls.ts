/** The etcd calls for authentication, members, status and alarms. */
import { AccessVerb, type GetStatusResponse, NodeRole } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { ConnectedCore } from './connected-core.js'
import { ETCD_ERRORS, isRefusedAs, notServed } from './etcd-error.js'
import { headerAt } from './view.js'
import type {
  EtcdAlarmRequest,
  EtcdAuthenticateRequest,
  EtcdAuthenticateResponse,
  EtcdHeader,
  EtcdHeaderResponse,
  EtcdMemberListResponse,
  EtcdStatusResponse,
} from './wire/etcd.js'

/** The etcd version that we report. Clients choose features by it. */
const ETCD_VERSION = '3.5.0'
const OWN_ACCESS = { user: '', roles: [], verb: AccessVerb.READ, resource: '' }
/** The characters that gRPC metadata can carry. */
const TOKEN = /^[\x21-\x7e]+$/

/**
 * The password is a Lockkeeper token. The client gets it back as its etcd token, and sends it with each call.
 */
export async function authenticate(
  core: ConnectedCore,
  { password }: EtcdAuthenticateRequest,
): Promise<EtcdAuthenticateResponse> {
  const token = password.trim().replace(/^Bearer +/i, '')
  if (TOKEN.test(token))
    try {
      // Check the token with an empty read, which needs no role and is spared by load shedding.
      await core.withToken(token).call('readKeys', { keys: [], queues: [], isConfirmed: true })
      return { header: headerAt(0), token }
    } catch (error) {
      if (!isRefusedAs(error, 'UNAUTHENTICATED')) throw error
    }
  throw (await isAccessControlled(core))
    ? ETCD_ERRORS.authenticationFailed
    : ETCD_ERRORS.authenticationDisabled
}

async function isAccessControlled(core: ConnectedCore): Promise<boolean> {
  try {
    return (await core.withToken('').call('checkAccess', OWN_ACCESS)).enabled
  } catch (error) {
    if (isRefusedAs(error, 'UNAUTHENTICATED') || isRefusedAs(error, 'PERMISSION_DENIED')) return true
    throw error
  }
}

/**
 * Clients use this list to find the voters. Without a leader, a node does not know the roles, and can mark
 * only itself as a learner.
 */
export async function memberList(core: ConnectedCore): Promise<EtcdMemberListResponse> {
  const node = await core.call('getStatus', {})
  const listed = await fromLeader(node, () => core.call('listMembers', {}))
  const known = (node.topology?.members ?? []).map((member) => ({
    ...member,
    voter: member.id !== node.nodeId || node.role !== NodeRole.LEARNER,
  }))
  const scheme = core.isEncrypted ? 'https' : 'http'
  const members = (listed?.members ?? known).map(({ id, peerAddress, clientAddress, voter }) => ({
    id,
    name: `node-${id}`,
    peerUrls: [`${scheme}://${peerAddress}`],
    clientUrls: [`${scheme}://${clientAddress}`],
    isLearner: !voter,
  }))
  return { header: headerOf(node, 0), members }
}

/** As in etcd, this works without a leader. It names a leader only if a majority has just confirmed it. */
export async function status(core: ConnectedCore): Promise<EtcdStatusResponse> {
  const node = await core.call('getStatus', {})
  const { topology, term, commitIndex, appliedIndex, role, shortage, results } = node
  const read = await fromLeader(node, () =>
    core.call('readKeys', { keys: [], queues: [], isConfirmed: true }),
  )
  const leader = read === undefined ? 0 : topology!.leaderId
  // Report the size of the stored results, the only data with a byte quota. Avoid 0, because etcdctl divides
  // by it.
  const dbSize = Math.max(1, results?.usedBytes ?? 0)
  return {
    header: headerOf(node, read?.revision ?? 0),
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION,
    dbSize,
    dbSizeInUse: dbSize,
    dbSizeQuota: Math.max(1, results?.quotaBytes ?? 0),
    downgradeInfo: {},
    leader,
    raftIndex: commitIndex,
    raftTerm: term,
    raftAppliedIndex: appliedIndex,
    errors: [leader === 0 ? ETCD_ERRORS.noLeader.message : '', shortage].filter((text) => text !== ''),
    isLearner: role === NodeRole.LEARNER,
  }
}

/** Returns an empty list of alarms, because health checks ask for it. */
export async function alarms(core: ConnectedCore, { action }: EtcdAlarmRequest): Promise<EtcdHeaderResponse> {
  if (action !== 0) throw notServed('changing an alarm')
  return { header: headerOf(await core.call('getStatus', {}), 0) }
}

function headerOf({ topology, nodeId, term }: GetStatusResponse, revision: number): EtcdHeader {
  return { clusterId: String(topology?.foundingId ?? 0), memberId: String(nodeId), revision, raftTerm: term }
}

/** Resolves with undefined if no leader replies. */
async function fromLeader<T>({ topology }: GetStatusResponse, ask: () => Promise<T>): Promise<T | undefined> {
  try {
    return topology?.leaderId ? await ask() : undefined
  } catch (error) {
    if (isRefusedAs(error, 'NO_LEADER') || isRefusedAs(error, 'TIMEOUT')) return undefined
    throw error
  }
}
