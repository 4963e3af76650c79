import assert from 'node:assert/strict'
import type {
  Command,
  CommandReply,
  Policy,
  PolicyRule,
  Principal,
} from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import type { PolicyVerb } from '../../../src/machine/commands/policy.js'
import { CheckedMachine, COUNTING_LEVEL, open, outcome } from './commands.js'

export const ROOT: Principal = { name: 'root', roles: ['admin'] }
export const NOTHING: Policy = { isEnabled: true, roles: [], users: [], tokens: [] }

export function allow(verb: PolicyVerb, prefix: string): PolicyRule {
  return { effect: 'allow', verb, prefix }
}

export function deny(verb: PolicyVerb, prefix: string): PolicyRule {
  return { effect: 'deny', verb, prefix }
}

/** Session 1 belongs to `root`, session 2 to `ann`, and so on: `rules` are those of the role that each user has. */
export class GuardedMachine extends CheckedMachine {
  /** Of the next policy. */
  quota = DEFAULT_USER_QUOTA

  constructor(rules: Readonly<Record<string, readonly PolicyRule[]>>, workMax?: number) {
    super(workMax)
    this.do({ op: 'raiseFeatureLevel', level: COUNTING_LEVEL })
    this.setRules(rules)
    for (const [k, principal] of [ROOT, ...Object.keys(rules).map(named)].entries())
      assert.equal(outcome(this.do({ ...open(101 + k), principal } as Command, 1_000)), 'opened')
  }

  setRules(rules: Readonly<Record<string, readonly PolicyRule[]>>, by = ROOT): CommandReply {
    const policy = {
      ...NOTHING,
      roles: Object.entries(rules).map(([name, each]) => ({
        name: `role of ${name}`,
        rules: each,
        quota: this.quota,
      })),
      users: Object.keys(rules).map((name) => ({ name, roles: [`role of ${name}`] })),
    }
    return this.do({ op: 'setAccessPolicy', by, ifRevision: this.access.revision, policy }, 1_000)
  }
}

export function named(name: string): Principal {
  return { name, roles: [] }
}
