import { LockkeeperError } from '../../../src/client/errors.js'
import {
  AccessEffect,
  type AccessPolicy,
  type AccessRule,
  AccessVerb,
  type GetAccessPolicyResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { ANONYMOUS, type ClientIdentity } from '../../../src/service/access/client-identity.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { Actor } from './actor.js'
import type { History } from './history.js'

export interface AdministratorParts {
  readonly process: Process
  readonly random: Random
  readonly network: ClientNetwork
  /** The addresses of the current nodes. */
  readonly addresses: () => readonly string[]
  readonly names: readonly string[]
  readonly history: History
}

const ROLES = ['reader', 'worker', 'operator']
const { ACQUIRE, READ, WATCH, RELEASE_OTHERS, FORCE } = AccessVerb
const VERBS = [ACQUIRE, READ, WATCH, RELEASE_OTHERS, FORCE]
const CHANGE_MS = 1_500
const REPLY_TIMEOUT_MS = 1_000
const RETRY_MS_MAX = 200
/** The change may have taken effect already, and is made again. */
const PASSING: ReadonlySet<string> = new Set(['UNREACHABLE', 'NO_LEADER', 'STOPPING', 'BUSY', 'CONFLICT'])

/**
 * Gives clients random roles, and replaces the access policy by another random one again and again, through any node.
 */
export class Administrator extends Actor {
  readonly counts = { policies: 0 }
  readonly #parts: AdministratorParts
  readonly #identities = new Map<string, ClientIdentity>()

  constructor(parts: AdministratorParts) {
    super()
    this.#parts = parts
    this.begin(() => this.#live())
  }

  /** What the credential of a client or node says. */
  identityOf(name: string): ClientIdentity {
    const known = this.#identities.get(name)
    if (known !== undefined) return known
    const identity = { ...ANONYMOUS, name, roles: this.#rolesOf(name) }
    this.#identities.set(name, identity)
    return identity
  }

  #rolesOf(name: string): readonly string[] {
    const { process, random } = this.#parts
    if (name.startsWith('n')) return ['node']
    if (this.isEnding || name === process.name) return ['admin']
    return name.startsWith('c') && random.chance(0.3) ? [] : [random.pick(ROLES)]
  }

  async #live(): Promise<void> {
    while (!this.isEnding) {
      await this.#change(this.#draw(false))
      await this.#pause(this.#parts.random.exponential(CHANGE_MS))
    }
    // Those who watch have to see the end.
    await this.#change(this.#draw(true))
  }

  /** In the last one, everybody has a role, and all may watch. */
  #draw(isLast: boolean): AccessPolicy {
    const { random } = this.#parts
    const rulesFor = (verb: AccessVerb): AccessRule[] =>
      isLast && verb === WATCH ? [{ effect: AccessEffect.ALLOW, verb, prefix: '' }] : this.#drawRules(verb)
    return {
      enabled: random.chance(0.95),
      roles: ROLES.map((name) => ({ name, rules: VERBS.flatMap(rulesFor), quota: undefined })),
      users: random
        .some([...this.#identities.keys()], isLast ? 1 : 0.3)
        .map((name) => ({ name, roles: [random.pick(ROLES)] })),
      tokens: [],
    }
  }

  #drawRules(verb: AccessVerb): AccessRule[] {
    const { random, names } = this.#parts
    const prefix = (): string => {
      const name = random.pick(names)
      return name.slice(0, random.integer(1, name.length))
    }
    const allowed = random.chance(0.7) ? [''] : [prefix(), prefix()]
    const denied = random.chance(0.3) ? [prefix()] : []
    return [
      ...allowed.map((prefix) => ({ effect: AccessEffect.ALLOW, verb, prefix })),
      ...denied.map((prefix) => ({ effect: AccessEffect.DENY, verb, prefix })),
    ]
  }

  /** Repeats it until it has taken effect. */
  async #change(policy: AccessPolicy): Promise<void> {
    const { random, history } = this.#parts
    for (;;) {
      try {
        const { revision } = (await this.#ask('getAccessPolicy', {})) as GetAccessPolicyResponse
        await this.#ask('setAccessPolicy', { policy, ifRevision: revision })
        this.counts.policies++
        return
      } catch (error) {
        if (!(error instanceof LockkeeperError) || !PASSING.has(error.code))
          return history.broken('administrator: unexpected error', { error, policy })
      }
      await this.#pause(random.between(0, RETRY_MS_MAX))
    }
  }

  #ask(method: 'getAccessPolicy' | 'setAccessPolicy', request: unknown): Promise<unknown> {
    const { network, process, random, addresses } = this.#parts
    return network.call(process, random.pick(addresses()), method, request, REPLY_TIMEOUT_MS)
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.process.clock.after(ms, resolve))
  }
}
