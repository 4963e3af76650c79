/** What clients ask about the cluster and about themselves before they lock. */
import { AccessVerb, NodeRole } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { ConnectedCore } from './connected-core.js'
import { ETCD_ERRORS, isRefusedAs, notServed } from './etcd-error.js'
import { headerAt } from './view.js'
import type {
  EtcdAlarmRequest,
  EtcdAuthenticateRequest,
  EtcdAuthenticateResponse,
  EtcdHeaderResponse,
  EtcdMemberListResponse,
  EtcdStatusResponse,
} from './wire/etcd.js'

/** The version of the API. Clients parse it, and choose features by it. */
const ETCD_VERSION = '3.5.0'
const OWN_ACCESS = { user: '', roles: [], verb: AccessVerb.READ, resource: '' }
/** What metadata can carry. */
const TOKEN = /^[\x21-\x7e]+$/

/** The password is a token of Lockkeeper. The client gets it back, and sends it with each call. */
export async function authenticate(
  core: ConnectedCore,
  { password }: EtcdAuthenticateRequest,
): Promise<EtcdAuthenticateResponse> {
  const token = password.trim().replace(/^Bearer +/i, '')
  if (TOKEN.test(token))
    try {
      await core.withToken(token).call('checkAccess', OWN_ACCESS)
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

/** Clients that sync move to these addresses. */
export async function memberList(core: ConnectedCore): Promise<EtcdMemberListResponse> {
  const { nodeId, topology } = await core.call('getStatus', {})
  const members = (topology?.members ?? []).map(({ id, clientAddress }) => ({
    id,
    name: `node-${id}`,
    clientUrls: [`${core.isEncrypted ? 'https' : 'http'}://${clientAddress}`],
  }))
  return { header: { memberId: nodeId, revision: 0 }, members }
}

/** As in etcd, it shows what this node knows, with or without a leader. */
export async function status(core: ConnectedCore): Promise<EtcdStatusResponse> {
  const { nodeId, topology, term, commitIndex, appliedIndex, role, shortage } = await core.call(
    'getStatus',
    {},
  )
  const leader = topology?.leaderId ?? 0
  const read =
    leader === 0 ? undefined : await core.call('readKeys', { keys: [], queues: [], isConfirmed: true })
  return {
    header: { memberId: nodeId, revision: read?.revision ?? 0 },
    version: ETCD_VERSION,
    leader,
    raftIndex: commitIndex,
    raftTerm: term,
    raftAppliedIndex: appliedIndex,
    errors: [leader === 0 ? ETCD_ERRORS.noLeader.message : '', shortage].filter((text) => text !== ''),
    isLearner: role === NodeRole.LEARNER,
  }
}

/** Health checks list the alarms. There are none. */
export async function alarms(core: ConnectedCore, { action }: EtcdAlarmRequest): Promise<EtcdHeaderResponse> {
  if (action !== 0) throw notServed('changing an alarm')
  const { nodeId } = await core.call('getStatus', {})
  return { header: { memberId: nodeId, revision: 0 } }
}
