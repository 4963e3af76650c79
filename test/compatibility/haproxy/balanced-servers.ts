import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ask, SidecarProcess, SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { blocksOf } from '../../support/pages.js'

export type HostName = 'a' | 'b'
const IPS = { a: '10.0.0.4', b: '10.0.0.5' }

/** The recipe for HAProxy, with other addresses. Each server replies with its name. */
export class BalancedServers implements AsyncDisposable {
  readonly sidecars = {} as Record<HostName, SidecarProcess>
  readonly servers = {} as Record<HostName, Server>
  readonly #cluster: LocalCluster
  readonly #addresses = {} as Record<HostName, { server: string; sidecar: string }>
  #front = ''
  #haproxy: Program | undefined

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster
  }

  /** The server `a` leads first. */
  async start(): Promise<void> {
    this.#front = (await freeAddresses(1))[0]!
    let config = readFileSync('cluster-configs/sidecar/haproxy.cfg', 'utf8').replace(
      '127.0.0.1:8000',
      this.#front,
    )
    for (const name of ['a', 'b'] as const) {
      const [server = '', sidecar = ''] = await freeAddresses(2)
      this.#addresses[name] = { server, sidecar }
      config = config.replace(`${IPS[name]}:8080 port 8008`, `${server} port ${sidecar.split(':')[1]}`)
      this.servers[name] = createServer((_, response) => response.end(name))
      await once(this.servers[name].listen(Number(server.split(':')[1]), '127.0.0.1'), 'listening')
      await this.startSidecar(name)
      await this.sidecars[name].answers(name === 'a' ? 200 : 503, this.#addresses.a.server)
    }
    const path = join(this.#cluster.directory, 'haproxy.cfg')
    writeFileSync(path, config)
    this.#haproxy = new Program('haproxy', ['-db', '-f', path])
    await eventually(
      'HAProxy has checked both',
      SOON_MS,
      () => /web\/b is DOWN/.exec(this.#haproxy!.stderr) ?? undefined,
    )
  }

  /** Runs the command of the page. */
  async startSidecar(name: HostName): Promise<void> {
    const { server, sidecar } = this.#addresses[name]
    const { code } = blocksOf('docs/use/sidecar.md', { heading: 'HAProxy' })[0]!
    const line = code.replace('--http 10.0.0.4:8008', '').replaceAll('10.0.0.4:8080', server)
    const words = [...line.matchAll(/'(.*?)'|[^\s\\]+/g)].map(([word, quoted]) => quoted ?? word)
    const env = { LOCKKEEPER_ADDRESSES: this.#cluster.addresses }
    this.sidecars[name] = await SidecarProcess.start(words.slice(2), env, sidecar)
  }

  /** Resolves with the server that replies through HAProxy, if one does. */
  async ask(): Promise<string | undefined> {
    const reply = await ask(`http://${this.#front}/`)
    return reply?.status === 200 ? reply.body : undefined
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const each of [this.#haproxy, ...Object.values(this.sidecars)]) await each?.[Symbol.asyncDispose]()
    for (const server of Object.values(this.servers)) server.close().closeAllConnections()
  }
}
