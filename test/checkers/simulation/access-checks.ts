import type { EntryCommands, Policy, Principal } from '../../../src/machine/commands/command.js'
import type { PolicyVerb } from '../../../src/machine/commands/policy.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import { isAllowed, rolesOf } from '../../unit/machine/twin-access.js'
import type { History } from './history.js'
import type { LogModel } from './log-model.js'

/** The calls that show names, and what each needs for the name in its request. */
const NEEDS: ReadonlyMap<string, PolicyVerb | undefined> = new Map([
  ['getName', 'read'],
  ['listClaims', 'read'],
  ['listSessions', 'read'],
  ['listNames', undefined],
  ['watch', 'watch'],
])

/**
 * Compares what clients are shown with the access policies of that time: P12. What they change is compared by
 * `LogModel`.
 */
export class AccessChecks {
  readonly #log: LogModel
  readonly #history: History
  /** The index of the first refusal of each request. A repeated one has the same reply (P5), whatever the policy is by then. */
  readonly #refusedAt = new Map<string, number>()

  constructor(log: LogModel, history: History) {
    this.#log = log
    this.#history = history
  }

  /** A client calls a node. The result is to be called with each response, or with the error. */
  called(principal: Principal, method: string, request: unknown): (answer: unknown) => void {
    if (!NEEDS.has(method)) return () => undefined
    const verb = NEEDS.get(method)
    const { name = '' } = request as { readonly name?: string }
    const sinceIndex = this.#log.newestIndex
    return (answer) => {
      const decisions = (of: PolicyVerb, name: string): boolean[] =>
        this.#log.policiesSince(sinceIndex).map((policy) => isAllowed(policy, principal, of, name))
      const facts = { principal, method, request, answer }
      if (answer instanceof Error) {
        const isDenied = 'code' in answer && answer.code === 'PERMISSION_DENIED'
        const denies = (policy: Policy): boolean =>
          verb === undefined
            ? policy.isEnabled && rolesOf(policy, principal).length === 0
            : !isAllowed(policy, principal, verb, name)
        if (isDenied && !this.#log.policiesSince(sinceIndex).some(denies))
          this.#history.broken('P12 access: refused what is allowed', facts)
        return
      }
      if (verb !== undefined && !decisions(verb, name).includes(true))
        this.#history.broken('P12 access: a response without permission', facts)
      for (const shown of this.#namesIn(answer))
        if ((shown !== name || verb === undefined) && !decisions('read', shown).includes(true))
          this.#history.broken('P12 access: a name that the client may not see', { shown, ...facts })
    }
  }

  /** Refusals explain deadlocks, with names of others. */
  applied(index: number, { commands }: EntryCommands, { replies }: EntryResult): void {
    replies.forEach((reply, k) => {
      const command = commands[k]!
      if (reply.kind !== 'refused' || command.op !== 'acquire') return
      const principal = this.#log.sessions.find(({ id }) => id === command.session)?.principal
      if (principal === undefined) return
      const request = `${command.session} ${command.slot} ${command.seq}`
      if (!this.#refusedAt.has(request)) this.#refusedAt.set(request, index)
      const policies = this.#log.policiesSince(this.#refusedAt.get(request)! - 1)
      for (const shown of this.#namesIn(reply.message))
        if (
          !command.names.includes(shown) &&
          !policies.some((each) => isAllowed(each, principal, 'read', shown))
        )
          this.#history.broken('P12 access: a refusal has a name that the client may not see', {
            ...{ shown, principal, command, reply },
          })
    })
  }

  /** Names are quoted in messages, and in JSON. */
  #namesIn(answer: unknown): string[] {
    const quoted = new Set(JSON.stringify(answer).match(/(?<=["'])[^"']+(?=["'])/g))
    return [...this.#log.versions.keys()].filter((name) => quoted.has(name))
  }
}
