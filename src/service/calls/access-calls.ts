import { checkTexts } from '../../machine/commands/fields.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { nameOfVerb } from '../../protocol/access-verbs.js'
import {
  type CheckAccessRequest,
  type GetAccessPolicyRequest,
  LockkeeperService,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { policyMessage, ruleMessage } from '../messages/policy-messages.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'

export class AccessCalls {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
  }

  readonly getAccessPolicy = (_: GetAccessPolicyRequest, caller: Caller): Promise<Buffer> =>
    this.#reads.read(caller, () => {
      const { rules, revision } = this.#servedClients.context.replica.machine.access
      return LockkeeperService.getAccessPolicy.responseSerialize({ policy: policyMessage(rules), revision })
    })

  readonly checkAccess = async (request: CheckAccessRequest, caller: Caller): Promise<Buffer> => {
    const { user, roles, resource } = request
    const verb = nameOfVerb(request.verb)
    if (verb === undefined) throw new RefusalError('INVALID', 'verb must be one of AccessVerb')
    const refused = checkTexts('roles', roles, 0, LIMITS.rolesPerUserMax, 1, LIMITS.nameBytesMax)
    if (refused !== undefined) throw RefusalError.of(refused)
    const principal = user === '' ? caller.principal : { name: user, roles }
    return await this.#reads.read(caller, () => {
      const { access } = this.#servedClients.context.replica.machine
      const { isAllowed, decidedBy } = access.rules.decide(principal, verb, resource)
      return LockkeeperService.checkAccess.responseSerialize({
        allowed: isAllowed,
        role: decidedBy?.role ?? '',
        rule: decidedBy && ruleMessage(decidedBy.rule),
        enabled: access.policy.isEnabled,
      })
    })
  }
}
