import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ChannelCredentials, credentials, type Metadata, type ServiceError, status } from '@grpc/grpc-js'
import { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import {
  DEFAULT_CLIENTS,
  DEFAULT_STORAGE,
  DEFAULT_TIMING,
  type NodeConfig,
} from '../../../src/platform/config/config.js'
import { createLogger } from '../../../src/platform/log/logger.js'
import * as wire from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { GatewayProcess } from '../../../src/server/gateway-process.js'
import { type RunningNode, startNode } from '../../../src/server/start-node.js'
import { AS_LOCALHOST } from '../platform/tls/certificates.js'
import { InlineGateway } from './inline-gateway.js'

/** The requests of the unary calls, by the names of the calls. */
export interface CallTypes {
  openSession: { request: wire.OpenSessionRequest; response: wire.OpenSessionResponse }
  keepAlive: { request: wire.KeepAliveRequest; response: wire.KeepAliveResponse }
  closeSession: { request: wire.CloseSessionRequest; response: wire.CloseSessionResponse }
  acquire: { request: wire.AcquireRequest; response: wire.AcquireResponse }
  release: { request: wire.ReleaseRequest; response: wire.ReleaseResponse }
  cancel: { request: wire.CancelRequest; response: wire.CancelResponse }
  update: { request: wire.UpdateRequest; response: wire.UpdateResponse }
  downgrade: { request: wire.DowngradeRequest; response: wire.DowngradeResponse }
  forceRelease: { request: wire.ForceReleaseRequest; response: wire.ForceReleaseResponse }
  requestRelease: { request: wire.RequestReleaseRequest; response: wire.RequestReleaseResponse }
  suspend: { request: wire.SuspendRequest; response: wire.SuspendResponse }
  resume: { request: wire.ResumeRequest; response: wire.ResumeResponse }
  getName: { request: wire.GetNameRequest; response: wire.GetNameResponse }
  checkAccess: { request: wire.CheckAccessRequest; response: wire.CheckAccessResponse }
  listNames: { request: wire.ListNamesRequest; response: wire.ListNamesResponse }
  listClaims: { request: wire.ListClaimsRequest; response: wire.ListClaimsResponse }
  listSessions: { request: wire.ListSessionsRequest; response: wire.ListSessionsResponse }
  getStatus: { request: wire.GetStatusRequest; response: wire.GetStatusResponse }
}

/** The generated client's methods, as they are. */
const METHODS: {
  [C in keyof CallTypes]: {
    readonly path: string
    readonly requestSerialize: (request: CallTypes[C]['request']) => Buffer
    readonly responseDeserialize: (bytes: Buffer) => CallTypes[C]['response']
  }
} = wire.LockkeeperService

/** How a call or a stream ended. */
export interface Ending {
  /** By its name in gRPC. */
  readonly status: string
  /** The trailing metadata `lockkeeper-code`. */
  readonly code: string | undefined
  readonly message: string
}

export class CallError extends Error implements Ending {
  readonly status: string
  readonly code: string | undefined

  constructor(error: ServiceError) {
    super(error.details)
    this.status = status[error.code]
    this.code = refusalCode(error.metadata)
  }
}

export function refusalCode(metadata: Metadata): string | undefined {
  return metadata.get('lockkeeper-code')[0]?.toString()
}

const ANSWER_MS = 10_000
const UNTIL_MS = 30_000
const POLL_MS = 10

export interface OneNodeOptions
  extends Partial<Pick<NodeConfig, 'tls' | 'jwt' | 'audit' | 'clients' | 'redis'>> {
  /** Of the generated client; without TLS by default. */
  readonly client?: ChannelCredentials
  /** Runs the gateway in this process, which is cheaper. The node then has only its client port. */
  readonly isInline?: boolean
}

/** A node in this process, with a generated client. Alone it is a cluster of one. */
export class OneNode {
  readonly address: string
  /** Of its port for operators. */
  readonly adminAddress: string
  readonly client: LockkeeperClient
  readonly #node: RunningNode
  readonly #gateway: GatewayProcess
  readonly #directory: string
  #stopping: Promise<void> | undefined

  private constructor(
    node: RunningNode,
    gateway: GatewayProcess,
    directory: string,
    adminAddress: string,
    tls: ChannelCredentials,
  ) {
    this.#node = node
    this.#gateway = gateway
    this.adminAddress = adminAddress
    this.#directory = directory
    this.address = node.clientAddress
    this.client = new LockkeeperClient(this.address, tls, {
      ...AS_LOCALHOST,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.enable_retries': 0,
      'grpc.max_send_message_length': -1,
    })
  }

  /** Resolves when it serves and has applied everything; with `members` above 1, where the others never start, when it listens. */
  static async start(
    members = 1,
    { tls, jwt, audit, redis, client, clients = DEFAULT_CLIENTS, isInline = false }: OneNodeOptions = {},
  ): Promise<OneNode> {
    const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
    const addresses = await freeAddresses(2 * members + 1)
    const nodes = Array.from({ length: members }, (_, k) => ({
      id: k + 1,
      peer: addresses[2 * k]!,
      client: addresses[2 * k + 1]!,
      data: join(directory, `${k + 1}`),
    }))
    const config = {
      ...nodes[0]!,
      admin: addresses.at(-1)!,
      clusterId: 'test',
      nodes,
      joins: false,
      timing: DEFAULT_TIMING,
      storage: DEFAULT_STORAGE,
      clients,
      metricsPrefixes: ['orders/', 'orders/eu/'],
      tls,
      jwt,
      audit,
      redis,
    }
    const logger = createLogger('silent', {})
    const gateway = new (isInline ? InlineGateway : GatewayProcess)(config, logger) as GatewayProcess
    const running = await startNode(config, {
      logger,
      gateway,
      onFatal: (error) => {
        throw error
      },
    }).catch(async (error: unknown) => {
      await gateway.close()
      throw error
    })
    const node = new OneNode(
      running,
      gateway,
      directory,
      addresses.at(-1)!,
      client ?? credentials.createInsecure(),
    )
    if (members === 1)
      await until(async () => ((await node.call('getStatus', {})).topology?.leaderId ?? 0) !== 0)
    return node
  }

  static inline(members = 1, options: OneNodeOptions = {}): Promise<OneNode> {
    return OneNode.start(members, { ...options, isInline: true })
  }

  /** Rejects with a `CallError`. */
  call<C extends keyof CallTypes>(
    name: C,
    request: CallTypes[C]['request'],
    deadlineMs = ANSWER_MS,
  ): Promise<CallTypes[C]['response']> {
    return this.callRaw(name, METHODS[name].requestSerialize(request), deadlineMs)
  }

  /** With any bytes in place of the request. */
  callRaw<C extends keyof CallTypes>(
    name: C,
    bytes: Buffer,
    deadlineMs = ANSWER_MS,
  ): Promise<CallTypes[C]['response']> {
    const { path, responseDeserialize } = METHODS[name]
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + deadlineMs }
      this.client.makeUnaryRequest(
        path,
        (raw: Buffer) => raw,
        responseDeserialize,
        bytes,
        options,
        (error, response) => (error === null ? resolve(response!) : reject(new CallError(error))),
      )
    })
  }

  /** How the call was refused. */
  async refusalOf<C extends keyof CallTypes>(
    name: C,
    request: CallTypes[C]['request'],
    deadlineMs?: number,
  ): Promise<Ending> {
    return await refusalOf(this.call(name, request, deadlineMs))
  }

  async openSession(ttlMs = 30_000): Promise<wire.SessionCredentials> {
    const { session } = await this.call('openSession', { ttlMs, label: '', key: 0 })
    return session!
  }

  /** Stops only the node. The client stays, to see what it receives. */
  stopNode(): Promise<void> {
    this.#stopping ??= this.#node.stop()
    return this.#stopping
  }

  async stop(): Promise<void> {
    this.client.close()
    await this.stopNode()
    await this.#gateway.close()
    await rm(this.#directory, { recursive: true, force: true })
  }
}

export async function refusalOf(call: Promise<unknown>): Promise<Ending> {
  const answer = await call.catch((error: unknown) => error)
  if (answer instanceof CallError) return answer
  throw new Error(`not refused: ${JSON.stringify(answer)}`)
}

/** Tries repeatedly; rejects if it does not become true in time. */
export async function until(isTrue: () => boolean | Promise<boolean>, withinMs = UNTIL_MS): Promise<void> {
  const endMs = performance.now() + withinMs
  while (!(await isTrue())) {
    if (performance.now() > endMs) throw new Error(`still false after ${withinMs} ms: ${isTrue}`)
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
  }
}
