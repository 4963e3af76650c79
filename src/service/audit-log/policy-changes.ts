import type { Policy, PolicyRole, ResultLimit } from '../../machine/commands/command.js'
import { POLICY_VERBS, tokenId } from '../../machine/commands/policy.js'

/**
 * Lists what a new access policy removes ('- …') and adds ('+ …'). A role's rules share one line, so the list
 * is not much longer than the two policies.
 */
export function policyChanges(before: Policy, after: Policy): string[] {
  return [
    ...onlyIn(before, after).map((each) => `- ${each}`),
    ...onlyIn(after, before).map((each) => `+ ${each}`),
  ]
}

export function resultLimitChanges(
  before: readonly ResultLimit[] = [],
  after: readonly ResultLimit[] = [],
): string[] {
  const textOf = ({ role, bytes }: ResultLimit): string => `role ${quoted(role)}: resultBytes up to ${bytes}`
  const [old, now] = [before.map(textOf), after.map(textOf)]
  return [...without(old, now).map((each) => `- ${each}`), ...without(now, old).map((each) => `+ ${each}`)]
}

function onlyIn(policy: Policy, other: Policy): string[] {
  const control = `access control is ${policy.isEnabled ? 'enabled' : 'disabled'}`
  return [
    ...(policy.isEnabled === other.isEnabled ? [] : [control]),
    ...rolesOnlyIn(policy, other),
    ...usersOnlyIn(policy, other),
    ...without(tokensOf(policy), tokensOf(other)),
  ]
}

function rolesOnlyIn(policy: Policy, other: Policy): string[] {
  const otherRoles = new Map(other.roles.map((role) => [role.name, role]))
  return policy.roles.flatMap((role) => {
    const otherRole = otherRoles.get(role.name)
    const own = [...without(limitsOf(role), limitsOf(otherRole)), ...rulesOnlyIn(role, otherRole)]
    return [
      ...(otherRole === undefined ? [`role ${quoted(role.name)}`] : []),
      ...(own.length === 0 ? [] : [`role ${quoted(role.name)}: ${own.join(', ')}`]),
    ]
  })
}

function usersOnlyIn(policy: Policy, other: Policy): string[] {
  const otherRoles = new Map(other.users.map(({ name, roles }) => [name, roles]))
  return policy.users.flatMap(({ name, roles }) => {
    const others = otherRoles.get(name) ?? []
    const own = roles.filter((role) => !others.includes(role))
    return own.length === 0
      ? []
      : `user ${quoted(name)}: ${own.length === 1 ? 'role' : 'roles'} ${own.map(quoted).join(', ')}`
  })
}

function limitsOf(role: PolicyRole | undefined): string[] {
  return Object.entries(role?.quota ?? {}).flatMap(([what, limit]) =>
    limit === 0 ? [] : `${what} up to ${limit}`,
  )
}

/** Rules are compared by their fields, because comparing the texts of 8,000 rules takes 20 ms. */
function rulesOnlyIn({ rules }: PolicyRole, other: PolicyRole | undefined): string[] {
  const kindsByPrefix = new Map<string, number>()
  for (const rule of other?.rules ?? [])
    kindsByPrefix.set(rule.prefix, (kindsByPrefix.get(rule.prefix) ?? 0) | kindOf(rule))
  return rules
    .filter((rule) => ((kindsByPrefix.get(rule.prefix) ?? 0) & kindOf(rule)) === 0)
    .map(({ effect, verb, prefix }) => `${effect} ${verb} ${quoted(prefix)}`)
}

function kindOf({ effect, verb }: PolicyRole['rules'][number]): number {
  return 1 << (2 * POLICY_VERBS.indexOf(verb) + Number(effect === 'deny'))
}

function tokensOf({ tokens }: Policy): string[] {
  return tokens.map(({ hash, user }) => `token ${tokenId(hash)} of ${quoted(user)}`)
}

function without(texts: readonly string[], others: readonly string[]): string[] {
  const own = new Set(texts)
  for (const other of others) own.delete(other)
  return [...own]
}

/** The text is escaped, because otherwise a prefix could look like several rules. */
function quoted(text: string): string {
  return `'${text.replace(/['\\]/g, '\\$&')}'`
}
