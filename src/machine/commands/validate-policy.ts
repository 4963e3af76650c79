/** Refuses an access policy that is inconsistent or too large. */
import { utf8Bytes } from './fields.js'
import type { Policy } from './generated.js'
import { LIMITS } from './limits.js'
import { ADMIN_ROLE, NODE_ROLE } from './policy.js'
import { beyond, type Refused, refuse } from './refusals.js'

export function validatePolicy({ roles, users, tokens }: Policy): Refused | undefined {
  const { userRolesMax, policyBytesMax } = LIMITS
  if (users.reduce((count, user) => count + user.roles.length, 0) > userRolesMax)
    return beyond(userRolesMax, `all users together can have at most ${userRolesMax} roles`)
  const known = new Set([ADMIN_ROLE, NODE_ROLE])
  for (const { name } of roles) {
    if (known.has(name)) return refuse('INVALID', `the role '${name}' exists already; choose another name`)
    known.add(name)
  }
  const names = new Set(users.map(({ name }) => name))
  if (names.size < users.length) return refuse('INVALID', 'users must be distinct; name each once')
  for (const { name, roles } of users) {
    const unknown = roles.find((role) => !known.has(role))
    if (unknown !== undefined)
      return refuse(
        'INVALID',
        `the role '${unknown}' of user '${name}' is not defined: define it, or take it from the user`,
      )
  }
  const owner = tokens.find(({ user }) => !names.has(user))
  if (owner !== undefined)
    return refuse('INVALID', `'${owner.user}' can't have a token without a role: give it one first`)
  if (new Set(tokens.map(({ hash }) => hash)).size < tokens.length)
    return refuse('INVALID', 'tokens must be distinct; name each once')
  if (utf8Bytes(JSON.stringify({ roles, users, tokens })) <= policyBytesMax) return undefined
  return beyond(policyBytesMax, `the policy can have at most ${policyBytesMax} bytes`)
}
