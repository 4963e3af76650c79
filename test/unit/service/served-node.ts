import assert from 'node:assert/strict'
import type { Command, PolicyRule, UserQuota } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { METHODS, type RequestTo, type ResponseOf, type UnaryMethod } from '../../../src/protocol/methods.js'
import type { RefusalError } from '../../../src/protocol/refusal.js'
import type { ConnectedClient } from '../../../src/service/access/caller.js'
import { Audit } from '../../../src/service/audit-log/audit.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { decodedLater } from '../../../src/service/messages/malformed.js'
import { ROOT } from '../machine/guarded-machine.js'
import { type Circumstances, HandDrivenNode } from '../replica/hand-driven.js'

/** A leader on a clock that the test moves, with calls that are encoded as the gateway sends them. */
export class ServedNode {
  readonly service: CallTable
  /** The lines of its audit log. */
  readonly audited: Record<string, unknown>[] = []
  readonly #audit: Audit
  readonly #connections = new Map<string, object>()

  constructor(readonly node: HandDrivenNode) {
    let key = 1_000
    this.service = new CallTable(
      node.servedClients,
      () => ++key,
      () => assert.fail('no test asks for the ports'),
    )
    const log = { record: (fields: object) => void this.audited.push({ ...fields }) }
    this.#audit = new Audit(node.servedClients.context, log, 'interventions')
  }

  static async start(circumstances?: Circumstances): Promise<ServedNode> {
    return new ServedNode(await HandDrivenNode.leading(circumstances))
  }

  clientOf(name: string, roles: readonly string[] = []): ConnectedClient {
    const principal = { name, roles, tokenHash: '' }
    const audit = this.#audit.of(principal, 'host:1')
    const connection = this.#connections.get(name) ?? {}
    this.#connections.set(name, connection)
    return { connection, principal, audit, remainingMs: 1_000, onGone: () => undefined }
  }

  /** Lets time pass until the call has ended, and no more than that. */
  async call<M extends UnaryMethod>(
    method: M,
    request: RequestTo<M>,
    user = 'ann',
    roles: readonly string[] = [],
  ): Promise<ResponseOf<M>> {
    const { requestSerialize, responseDeserialize } = METHODS[method]
    const decode = decodedLater(method, requestSerialize(request as never))
    const response = this.service.call(method, decode, this.clientOf(user, roles))
    let hasEnded = false
    const end = (): void => {
      hasEnded = true
    }
    response.then(end, end)
    for (await this.node.clock.pass(0); !hasEnded;) await this.node.clock.pass(1)
    return responseDeserialize(await response) as ResponseOf<M>
  }

  /** Each user gets a role of its own name, with these rules. */
  async setRules(
    rules: Record<string, readonly PolicyRule[]>,
    quota: Partial<UserQuota> = {},
  ): Promise<void> {
    const roles = Object.entries(rules).map(([name, each]) => ({
      name,
      rules: each,
      quota: { ...DEFAULT_USER_QUOTA, ...quota },
    }))
    const policy = {
      isEnabled: true,
      roles,
      users: roles.map(({ name }) => ({ name, roles: [name] })),
      tokens: [],
    }
    await this.submit({
      op: 'setAccessPolicy',
      by: ROOT,
      ifRevision: this.node.machine.access.revision,
      policy,
    })
  }

  async submit(...commands: Command[]): Promise<void> {
    const replies = this.node.submit(...commands)
    while (replies.length < commands.length) await this.node.clock.pass(1)
  }
}

/** `OK`, or the code of the refusal. */
export function endOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'OK',
    (error: RefusalError) => error.code ?? Promise.reject(error),
  )
}
