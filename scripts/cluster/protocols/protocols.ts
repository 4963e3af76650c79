import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ContractClient } from './contract-client.js'
import { authorizationOf, type Endpoint } from './endpoint.js'
import { EtcdLockClient } from './etcd.js'
import { GrpcWire } from './grpc.js'
import { JsonWire } from './json.js'
import type { LockClient, WaitingClient } from './lock-client.js'
import { NativeWire } from './native.js'
import { RedisLockClient } from './redis.js'
import { ReentrantLockClient } from './reentrant.js'

export interface AttackProtocol<Client extends LockClient = LockClient> {
  readonly name: string
  /** The port of each node that speaks it. */
  readonly addressesIn: (cluster: LocalCluster) => readonly string[]
  readonly connect: (endpoint: Endpoint) => Client
}

export const GRPC: AttackProtocol<ContractClient> = {
  name: 'grpc',
  addressesIn: (cluster) => cluster.clientAddresses,
  connect: (endpoint) =>
    new ContractClient(new GrpcWire(endpoint, { authorization: authorizationOf(endpoint) }), endpoint.ttlMs),
}

export const NATIVE: AttackProtocol<ContractClient> = {
  name: 'native',
  addressesIn: (cluster) => cluster.clientAddresses,
  connect: (endpoint) => new ContractClient(new NativeWire(endpoint), endpoint.ttlMs),
}

export const ETCD: AttackProtocol<WaitingClient> = {
  name: 'etcd',
  addressesIn: (cluster) => cluster.clientAddresses,
  connect: (endpoint) => new EtcdLockClient(endpoint),
}

export const REDIS: AttackProtocol = {
  name: 'redis',
  addressesIn: (cluster) => cluster.redisAddresses,
  connect: (endpoint) => new RedisLockClient(endpoint),
}

/** A second recipe on the port of `REDIS`. */
export const REENTRANT: AttackProtocol<ReentrantLockClient> = {
  ...REDIS,
  name: 'reentrant',
  connect: (endpoint) => new ReentrantLockClient(endpoint),
}

/** It has no streams. */
export const JSON_CALLS: AttackProtocol<ContractClient> = {
  name: 'json',
  addressesIn: (cluster) => cluster.adminAddresses,
  connect: (endpoint) => new ContractClient(new JsonWire(endpoint), endpoint.ttlMs),
}

export const PROTOCOLS: readonly AttackProtocol[] = [NATIVE, GRPC, JSON_CALLS, REDIS, ETCD]
