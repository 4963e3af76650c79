import type { Random } from '../../../src/testing/simulated/random.js'
import { ETCD_NAMES, EtcdClient } from './etcd-client.js'
import { KeyClient } from './key-client.js'
import type { Seams } from './options.js'
import { RedisClient } from './redis-client.js'
import type { Scenario } from './scenario.js'

export type AdapterClient = KeyClient | EtcdClient | RedisClient

/** Starts the programs that use keys: directly, through etcd's protocol and through that of Redis. */
export function startAdapterClients(
  { names, keyClients, etcdClients }: Scenario,
  partsOf: (
    name: string,
    ttlMs: number,
    random: Random,
  ) => Omit<ConstructorParameters<typeof KeyClient>[0], 'names'>,
  seams: Seams,
  random: Random,
): AdapterClient[] {
  const clients: AdapterClient[] = []
  for (let k = 1; k <= keyClients; k++)
    clients.push(new KeyClient({ ...partsOf(`k${k}`, 2_000, random.fork()), names }))
  for (let k = 1; k <= etcdClients; k++)
    clients.push(
      new EtcdClient({ ...partsOf(`e${k}`, 2_000, random.fork()), names: [names[0]!, ...ETCD_NAMES] }, seams),
    )
  if (keyClients > 0) clients.push(new RedisClient({ ...partsOf('redis', 2_000, random.fork()), names }))
  return clients
}
