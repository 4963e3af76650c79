import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import { run } from '../../packaging/installing.js'
import { agedCluster } from '../../support/harness/aged-cluster.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Installation } from './installation.js'

const HEALED_MS = 120_000
const SMALLEST_HEAP = { NODE_OPTIONS: '--max-old-space-size=160' }

export const ROLES = {
  shop: '--allow acquire,read:shop/',
  shipping: '--allow acquire,read:orders/ --allow acquire,read:reminders',
  jobs: '--allow acquire,read:payout --allow acquire:visits/',
  metrics: '',
}

/** Three aged nodes of the packed package, with TLS, roles and the smallest heap, and what an operator does with them. */
export class MonthNodes implements AsyncDisposable {
  private constructor(
    readonly cluster: LocalCluster,
    readonly installation: Installation,
    readonly folder: string,
  ) {}

  /** `folder` gets the logs at the end. */
  static async start(installation: Installation, folder: string): Promise<MonthNodes> {
    const cluster = await agedCluster({ isSecure: true }, SMALLEST_HEAP, installation.main)
    const nodes = new MonthNodes(cluster, installation, folder)
    for (const [role, rules] of Object.entries(ROLES))
      await nodes.operate(
        `lockkeeper certs client ${role} --role ${role}; lockkeeper role set ${role} ${rules}`,
      )
    await nodes.operate('lockkeeper auth enable')
    return nodes
  }

  certificatesOf(user: keyof typeof ROLES | 'admin'): string {
    return join(this.cluster.directory, 'certs/clients', user)
  }

  environmentOf(user: keyof typeof ROLES | 'admin'): NodeJS.ProcessEnv {
    return {
      PATH: `${join(this.installation.project, 'bin')}:${process.env.PATH}`,
      LOCKKEEPER_ADDRESSES: this.cluster.addresses,
      LOCKKEEPER_TLS: this.certificatesOf(user),
    }
  }

  /** Runs a script in the administrator's shell, and returns its output. */
  operate(script: string, ...args: string[]): Promise<string> {
    const options = { cwd: this.cluster.directory, env: this.environmentOf('admin') }
    return run(['sh', '-ec', script, 'sh', ...args], options)
  }

  /** Returns the objects that a command prints, one in each line. */
  async list<Row>(command: string): Promise<Row[]> {
    const lines = (await this.operate(`lockkeeper ${command} --json`)).split('\n')
    return lines.filter(Boolean).map((line) => JSON.parse(line))
  }

  /** Restarts one node at a time, and the leader last. */
  async restartAll(): Promise<void> {
    const leader = await this.cluster.leader()
    for (const node of [...this.cluster.others(leader.id), leader]) {
      assert.deepEqual(await node.stop(), { code: 0, signal: null })
      await this.startAgain(node)
    }
  }

  async replaceDisk(node: NodeProcess): Promise<void> {
    await node.stop()
    rmSync(this.cluster.dataDirectory(node.id), { recursive: true })
    await this.startAgain(node)
    await this.#until(`lockkeeper members | grep '${node.id}#1 .*voter'`)
  }

  async startAgain(node: NodeProcess): Promise<void> {
    await node.restart()
    await this.#until(`lockkeeper health --config node-${node.id}.yaml --node ${node.id}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { id } of this.cluster.nodes)
      cpSync(join(this.cluster.directory, `node-${id}.log`), join(this.folder, `node-${id}.log`))
    await this.cluster.stop()
  }

  async #until(script: string): Promise<void> {
    await eventually(script, HEALED_MS, () => this.operate(script).catch(() => sleep(1_000, undefined)))
  }
}
