import type { Policy } from '../machine/commands/command.js'
import { tokenId } from '../machine/commands/policy.js'

/** What a new access policy removes ('- …') and adds ('+ …'). */
export function policyChanges(before: Policy, after: Policy): string[] {
  return [
    ...onlyIn(before, after).map((each) => `- ${each}`),
    ...onlyIn(after, before).map((each) => `+ ${each}`),
  ]
}

/** One statement for all roles of a user: thousands of users may have several each. */
function onlyIn(policy: Policy, other: Policy): string[] {
  const without = (statementsOf: (policy: Policy) => string[]): string[] => {
    const others = new Set(statementsOf(other))
    return [...new Set(statementsOf(policy))].filter((statement) => !others.has(statement))
  }
  const otherRoles = new Map(other.users.map(({ name, roles }) => [name, roles]))
  const users = policy.users.flatMap(({ name, roles }) => {
    const others = otherRoles.get(name) ?? []
    const own = roles.filter((role) => !others.includes(role))
    return own.length === 0
      ? []
      : `user '${name}': ${own.length === 1 ? 'role' : 'roles'} '${own.join("', '")}'`
  })
  return [...without(rulesOf), ...users, ...without(tokensOf)]
}

function rulesOf({ isEnabled, roles }: Policy): string[] {
  return [
    `access control is ${isEnabled ? 'enabled' : 'disabled'}`,
    ...roles.flatMap(({ name, rules, quota }) => [
      `role '${name}'`,
      ...Object.entries(quota).flatMap(([what, limit]) =>
        limit === 0 ? [] : `role '${name}': ${what} up to ${limit}`,
      ),
      ...rules.map(({ effect, verb, prefix }) => `role '${name}': ${effect} ${verb} '${prefix}'`),
    ]),
  ]
}

function tokensOf({ tokens }: Policy): string[] {
  return tokens.map(({ hash, user }) => `token ${tokenId(hash)} of '${user}'`)
}
