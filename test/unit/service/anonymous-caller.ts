import type { UnaryMethod } from '../../../src/protocol/methods.js'
import type { Replica } from '../../../src/replica/replica.js'
import type { Caller } from '../../../src/service/access/caller.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { Permission } from '../../../src/service/access/permissions.js'

/** A client without a credential and without a deadline. */
export function anonymousCaller(
  replica: Replica,
  connection: unknown = 'test',
  onGone: Caller['onGone'] = () => undefined,
): Caller {
  const method: UnaryMethod = 'listNames'
  const permission = Permission.for(method, { prefix: '', after: '', pageSize: 0 }, ANONYMOUS, { replica })
  return { connection, principal: ANONYMOUS, remainingMs: Number.POSITIVE_INFINITY, onGone, permission }
}
