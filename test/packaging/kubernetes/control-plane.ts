import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { eventually } from '../../support/harness/eventually.js'
import { type Ended, Program } from '../../support/harness/program.js'

export const SOON_MS = 150_000
export const CORE = '/api/v1/namespaces/default'
const CONTROLLERS =
  'statefulset,job,disruption,garbagecollector,pvc-protection,serviceaccount,root-ca-cert-publisher'

/** A real etcd, API server and controller manager on loopback. It has no machines, so nothing runs its pods. */
export class ControlPlane implements AsyncDisposable {
  url = ''
  readonly #directory: string
  readonly #token = randomUUID()
  readonly #programs: Program[] = []

  constructor(directory: string) {
    this.#directory = directory
    mkdirSync(directory)
  }

  async start(): Promise<void> {
    const [etcd, peers, api] = await freeAddresses(3)
    this.url = `https://${api}`
    this.#writeFiles()
    this.#start('etcd', {
      'data-dir': this.#path('etcd'),
      'listen-client-urls': `http://${etcd}`,
      'advertise-client-urls': `http://${etcd}`,
      'listen-peer-urls': `http://${peers}`,
      'initial-advertise-peer-urls': `http://${peers}`,
      'initial-cluster': `default=http://${peers}`,
    })
    this.#start('kube-apiserver', {
      'etcd-servers': `http://${etcd}`,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': api!.split(':')[1],
      'endpoint-reconciler-type': 'none',
      'service-cluster-ip-range': '10.96.0.0/24',
      'cert-dir': this.#directory,
      'token-auth-file': this.#path('tokens.csv'),
      'authorization-mode': 'RBAC',
      'service-account-issuer': this.url,
      'service-account-key-file': this.#path('accounts.key'),
      'service-account-signing-key-file': this.#path('accounts.key'),
      'watch-cache': false,
    })
    await this.#untilFound('/readyz')
    this.#start('kube-controller-manager', {
      kubeconfig: this.#path('kubeconfig'),
      'root-ca-file': this.#path('apiserver.crt'),
      controllers: CONTROLLERS,
      'leader-elect': false,
      'secure-port': 0,
    })
    await this.#untilFound(`${CORE}/serviceaccounts/default`)
  }

  /** Resolves with the JSON of the reply. Rejects unless the request succeeds. */
  async call(method: string, path: string, body?: object) {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const sent = JSON.stringify(body) ?? ''
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': type,
      'content-length': Buffer.byteLength(sent),
    }
    const ca = readFileSync(this.#path('apiserver.crt'))
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request(`${this.url}${path}`, { method, headers, ca }, resolve).on('error', reject).end(sent),
    )
    const reply = await text(response)
    if (response.statusCode! >= 300) throw new Error(`${method} ${path}: ${reply}`)
    return reply.startsWith('{') ? JSON.parse(reply) : reply
  }

  /** Runs helm or kubectl with an environment in which they know of no other cluster. */
  async run(...command: readonly string[]): Promise<Ended> {
    await using program = this.#spawn(command)
    return await program.ended(SOON_MS)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const program of this.#programs.toReversed()) await program[Symbol.asyncDispose]()
  }

  #writeFiles(): void {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    writeFileSync(this.#path('accounts.key'), privateKey.export({ format: 'pem', type: 'sec1' }))
    writeFileSync(this.#path('tokens.csv'), `${this.#token},admin,admin,system:masters\n`)
    const cluster = { server: this.url, 'certificate-authority': this.#path('apiserver.crt') }
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace: 'default' } }],
      'current-context': 'test',
    }
    writeFileSync(this.#path('kubeconfig'), JSON.stringify(kubeconfig), { mode: 0o600 })
  }

  #start(name: string, flags: Record<string, unknown>): void {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
    this.#programs.push(this.#spawn([name, ...args]))
  }

  #spawn(command: readonly string[]): Program {
    const env = [
      `PATH=${process.env.PATH}`,
      `HOME=${this.#directory}`,
      `KUBECONFIG=${this.#path('kubeconfig')}`,
    ]
    return new Program('env', ['-i', ...env, ...command])
  }

  async #untilFound(path: string): Promise<void> {
    await eventually(`${path} is found`, SOON_MS, () => this.call('GET', path).catch(() => sleep(250))).catch(
      (error) => {
        throw new Error([error, ...this.#programs.map(({ stderr }) => stderr.slice(-2_000))].join('\n'))
      },
    )
  }

  #path(name: string): string {
    return join(this.#directory, name)
  }
}
