import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { freeAddresses } from '../../src/cli/local-cluster/free-ports.js'
import { NodeProcess } from '../../src/cli/local-cluster/node-process.js'
import { Operator } from '../../src/client/reading/operator.js'
import { memberName, numberOf } from '../../src/platform/member-id.js'
import { run } from '../packaging/installing.js'
import { eventually } from '../support/harness/eventually.js'
import { initNode } from '../support/harness/init.js'
import { installPackage } from './packed.js'
import { descriptorsOf, socketsTo } from './processes.js'

const HEALED_MS = 120_000

/** A machine keeps its addresses when its node is replaced. */
export interface ChaosHost {
  node: NodeProcess
  readonly data: string
  readonly client: TcpProxy
  readonly redis: TcpProxy
  /** All nodes reach it here. A connection then takes the link of the host whose process has opened it. */
  readonly peer: TcpProxy
  readonly links: Map<ChaosHost, TcpProxy>
}

/** Real nodes with TLS and roles, which are operated with the command line of the packed release. */
export class ChaosCluster implements AsyncDisposable {
  readonly hosts: ChaosHost[] = []
  readonly main = installPackage().main
  #lastId = 0
  /** It takes the connections that belong to no link, and forwards nothing. */
  #deadEnd!: TcpProxy
  readonly #strays: { readonly port: number; readonly socket: string }[] = []

  /** `directory` gets the data, the certificates and the logs. */
  constructor(readonly directory: string) {}

  get addresses(): string[] {
    return this.hosts.map(({ client }) => client.address)
  }

  certificatesOf(user: 'admin' | 'worker'): string {
    return join(this.directory, 'certs/clients', user)
  }

  /** `main` is the program with which the nodes begin. */
  async found(size: number, main: string): Promise<void> {
    this.#deadEnd = await TcpProxy.listen()
    this.#deadEnd.cut()
    while (this.hosts.length < size) await this.#addHost()
    for (const { links, peer } of this.hosts)
      for (const from of this.hosts) links.set(from, await TcpProxy.listen(peer.target))
    this.#configure()
    await this.operate('certs init --config cluster.yaml')
    await this.operate('certs client worker --role worker')
    for (const { node } of this.hosts) await initNode(join(this.directory, 'cluster.yaml'), node.id)
    await Promise.all(this.hosts.map(({ node }) => node.start({}, main)))
    await this.whole()
    await this.operate('role set worker --allow acquire,read:chaos/')
    await this.operate('auth enable')
  }

  /** Without the variable, an emptied node of the previous release could create a cluster. */
  start({ node }: ChaosHost): Promise<void> {
    return node.start({ LOCKKEEPER_JOIN: '1' }, this.main)
  }

  /** Starts a node with a new number on a host that has none, and makes it a voter. */
  async addNode(host: ChaosHost): Promise<void> {
    host.node = this.#newNode()
    this.#configure()
    await this.operate(`certs node ${host.node.id} --config cluster.yaml`)
    await this.start(host)
    const { node, peer, client } = host
    await this.#changeMember(node.id, (member) =>
      member?.voter ? undefined : `members add ${node.id} ${peer.address} ${client.address}`,
    )
  }

  removeNode({ node }: ChaosHost): Promise<void> {
    return this.#changeMember(node.id, (member) => member && `members remove ${memberName(member.id)}`)
  }

  operate(command: string): Promise<string> {
    const env = { LOCKKEEPER_ADDRESSES: this.addresses.join(), LOCKKEEPER_TLS: this.certificatesOf('admin') }
    return run([process.execPath, this.main, ...command.split(' ')], { cwd: this.directory, env })
  }

  /** Waits until each node is a connected voter, and resolves with the leader's host. */
  async whole(): Promise<ChaosHost> {
    using operator = new Operator(this.addresses, this.certificatesOf('admin'))
    return await eventually('all nodes are voters', HEALED_MS, async () => {
      for (const { node } of this.hosts)
        assert.ok(node.isRunning, `node ${node.id} has ended: ${node.output().slice(-2_000)}`)
      const { members = [], changing, leaderId } = await operator.members().catch(() => ({}))
      const isWhole =
        !changing &&
        members.length === this.hosts.length &&
        members.every(({ voter, connected }) => voter && connected)
      return isWhole ? this.hosts.find(({ node }) => node.id === numberOf(leaderId)) : undefined
    })
  }

  /** Throws if a connection is open that a partition would not cut. */
  assertNoBypass(): void {
    for (const { port, socket } of this.#strays.splice(0))
      assert.ok(!socketsTo(port).includes(socket), `a connection to port ${port} belongs to no link`)
    const own = descriptorsOf(process.pid)
    for (const { target } of this.hosts.flatMap(({ peer, client, redis }) => [peer, client, redis]))
      for (const socket of socketsTo(Number(target.split(':')[1])))
        assert.ok(own.includes(socket), `a connection to ${target} bypasses its link`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const proxies = this.hosts.flatMap(({ peer, client, redis, links }) => [
      peer,
      client,
      redis,
      ...links.values(),
    ])
    for (const proxy of proxies) proxy.heal()
    await Promise.all(this.hosts.map(({ node }) => node.stop()))
    for (const proxy of [...proxies, this.#deadEnd]) await proxy?.[Symbol.asyncDispose]()
  }

  /** Another fault can make a command fail. Like an operator, this then looks at the members, and repeats what is left to do. */
  async #changeMember(
    id: number,
    commandFor: (member?: { id: number; voter: boolean }) => string | undefined,
  ): Promise<void> {
    for (const endMs = performance.now() + HEALED_MS; ;)
      try {
        const { members } = JSON.parse(await this.operate('members --json'))
        const command = commandFor(members.find((member) => numberOf(member.id) === id))
        if (command !== undefined) await this.operate(command)
        return
      } catch (error) {
        if (performance.now() > endMs) throw error
      }
  }

  async #addHost(): Promise<void> {
    const [client, redis, peer] = await Promise.all(
      (await freeAddresses(3)).map((each) => TcpProxy.listen(each)),
    )
    const links = new Map<ChaosHost, TcpProxy>()
    peer.route = (accepted) => this.#linkOf(accepted, links).address
    const data = join(this.directory, `host-${this.hosts.length + 1}`)
    this.hosts.push({ node: this.#newNode(), data, client, redis, peer, links })
  }

  #linkOf({ remotePort = 0, localPort: port = 0 }: Socket, links: ChaosHost['links']): TcpProxy {
    const [socket] = socketsTo(port, remotePort)
    for (const [{ node }, link] of links)
      if (node.isRunning && descriptorsOf(node.pid!).includes(socket)) return link
    // That is harmless if its process has just closed it, or has ended.
    this.#strays.push({ port, socket })
    return this.#deadEnd
  }

  #newNode(): NodeProcess {
    const id = ++this.#lastId
    return new NodeProcess({
      id,
      configFile: join(this.directory, 'cluster.yaml'),
      logFile: join(this.directory, `node-${id}.log`),
    })
  }

  #configure(): void {
    const nodes = this.hosts.map(({ node: { id }, data, client, redis, peer }) => {
      const tls = join(this.directory, `certs/nodes/${id}`)
      const listen = { peer: peer.target, client: client.target, redis: redis.target }
      return { id, data, tls, peer: peer.address, client: client.address, redis: redis.address, listen }
    })
    writeFileSync(
      join(this.directory, 'cluster.yaml'),
      JSON.stringify({ cluster: { id: 'chaos' }, nodes, storage: { checkpointMiB: 1 } }),
    )
  }
}
