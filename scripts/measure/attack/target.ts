import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Endpoint } from '../../cluster/protocols/endpoint.js'
import { type AttackProtocol, NATIVE, PROTOCOLS } from '../../cluster/protocols/protocols.js'
import { NodeWatch, startWatched } from '../bench/node-watch.js'
import type { Attack } from './attack.js'
import { Attacker, times } from './attacker.js'
import type { BystanderPlan, BystanderReport } from './bystander.js'

/** As in a container of 512 MiB. The gateway then has its lowest ceiling. */
const NODE_OPTIONS = '--max-old-space-size=256'
/** That of the attackers is longer than any attack, so that they need not renew. */
const TTL_MS = { bystander: 5_000, attacker: 60_000 } as const
/** Longer than the TTL of the bystander. On a slow machine, an attack goes on until it has done its work. */
const ATTACK_MS = { min: 6_000, max: 40_000 } as const
const REPORT_MS_MAX = 60_000
const POLL_MS = 100

export interface AttackResult {
  /** By protocol. */
  readonly done: Readonly<Record<string, number>>
  readonly refused: number
  readonly bystander: BystanderReport
  /** These three are the highest of all nodes. */
  readonly longestTurnMs: number
  readonly coreMiB: number
  readonly gatewayMiB: number
  /** What the attack has broken, or has failed to do. Being slow is not a problem. */
  readonly problems: readonly string[]
}

/** A cluster of three nodes on this machine with well-behaved clients, for one attack after the other. */
export class AttackTarget implements AsyncDisposable {
  readonly #cluster: LocalCluster
  readonly #bystander: ChildProcess

  private constructor(cluster: LocalCluster, leader: number) {
    this.#cluster = cluster
    const plan: BystanderPlan = {
      library: { address: cluster.addresses, tls: cluster.tls, ttlMs: TTL_MS.bystander },
      endpoints: PROTOCOLS.map((protocol) => this.#endpoint(protocol, leader, TTL_MS.bystander)),
    }
    this.#bystander = fork(new URL('./bystander.js', import.meta.url), [JSON.stringify(plan)], {
      execArgv: [],
    })
  }

  static async start(isSecure: boolean): Promise<AttackTarget> {
    const cluster = await LocalCluster.create({ hasRedis: true, isSecure })
    await startWatched(cluster, { NODE_OPTIONS })
    return new AttackTarget(cluster, (await cluster.settled()).id - 1)
  }

  /** Attacks the leader, and then ends the sessions that the attack has left. Both are measured. */
  async suffer(name: string, attack: Attack): Promise<AttackResult> {
    const cluster = this.#cluster
    const leader = (await cluster.leader()).id - 1
    const attackers = attack.protocols.map(
      (protocol) => new Attacker(name, protocol, this.#endpoint(protocol, leader)),
    )
    await this.#report()
    const watch = new NodeWatch(cluster)
    await perform(attack, attackers)
    await this.#endSessions(this.#endpoint(NATIVE, leader))
    const bystander = await this.#report()
    const nodes = watch.stop()
    const [countMin, unit] = attack.work
    return {
      done: Object.fromEntries(attackers.map(({ protocol, done }) => [protocol.name, done])),
      refused: attackers.reduce((sum, { refused }) => sum + refused, 0),
      bystander,
      longestTurnMs: Math.max(...nodes.map(({ longestTurnMs }) => longestTurnMs)),
      coreMiB: Math.max(...nodes.map(({ memoryMaxMiB }) => memoryMaxMiB)),
      gatewayMiB: Math.max(...nodes.map(({ gatewayMaxMiB }) => gatewayMaxMiB)),
      problems: [
        ...new Set(bystander.problems),
        ...(watch.elections() > 0 ? ['the leader was deposed'] : []),
        ...nodes.filter(({ isRunning }) => !isRunning).map(({ node }) => `node ${node} has ended`),
        ...watch.gatewayEnds().map((reason) => `a gateway has ended: ${reason}`),
        ...attackers.flatMap(({ protocol, done, problems }) =>
          [...problems, ...(done < countMin ? [`only ${done} of ${countMin} ${unit}`] : [])].map(
            (problem) => `${protocol.name}: ${problem}`,
          ),
        ),
      ],
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#bystander.kill()
    await this.#cluster.stop()
  }

  #endpoint(protocol: AttackProtocol, node: number, ttlMs: number = TTL_MS.attacker): Endpoint {
    return { address: protocol.addressesIn(this.#cluster)[node]!, tls: this.#cluster.tls, ttlMs }
  }

  async #report(): Promise<BystanderReport> {
    this.#bystander.send('report')
    const [report] = await once(this.#bystander, 'message', { signal: AbortSignal.timeout(REPORT_MS_MAX) })
    return report
  }

  /** Resolves when only the sessions of the bystanders are left, or the node has had its time. */
  async #endSessions(endpoint: Endpoint): Promise<void> {
    for (const endMs = performance.now() + ATTACK_MS.max; performance.now() < endMs;) {
      const client = NATIVE.connect(endpoint)
      try {
        const { sessions } = await client.call('listSessions', { pageSize: 1_000 })
        const left = sessions.filter(({ ttlMs }) => ttlMs !== TTL_MS.bystander)
        if (left.length === 0) return
        await times(left.length, (k) => client.call('endSession', { id: left[k]!.id }))
      } catch {
        // The node may still be busy with the attack.
        await sleep(POLL_MS)
      } finally {
        client.close()
      }
    }
  }
}

async function perform(attack: Attack, attackers: readonly Attacker[]): Promise<void> {
  const endMs = performance.now() + ATTACK_MS.max
  const runs = attackers.map((attacker) => attack.run(attacker).catch(attacker.onFailure))
  const lacksWork = ({ done, problems }: Attacker): boolean => done < attack.work[0] && problems.size === 0
  await sleep(attack.lastsMs ?? ATTACK_MS.min)
  while (attackers.some(lacksWork) && performance.now() < endMs) await sleep(POLL_MS)
  for (const attacker of attackers) attacker.stop()
  await Promise.all(runs)
}
