import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { PINNED_PEERS } from '../../../scripts/measure/bench/peers/systems/pinned.js'

export const NO_PEERS =
  !['etcd', 'zookeeper', 'python'].every((peer) => existsSync(join(PINNED_PEERS, peer, 'installed'))) &&
  'needs Go, a JDK, Maven and Python'
