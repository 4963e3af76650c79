import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { encodeHello } from '../../../src/cluster/transport/hello.js'
import { FRAME_BYTES_MAX } from '../../../src/cluster/transport/limits.js'
import type { Attack } from '../attack.js'
import { rawPeer } from '../raw-peer.js'

const ROUNDS = 30

/** As a peer with a damaged disk, whose requests are small. */
export const attack: Attack = {
  summary: 'frames of 16 MB of empty maps, from a peer that restores its disk',
  run: async (cluster: LocalCluster) => {
    const maps = Buffer.alloc(FRAME_BYTES_MAX, 0x80)
    maps.set([0xdd, 0, 0xff, 0xff, 0xff])
    for (let round = 0; round < ROUNDS; round++) {
      const [address] = cluster.peerAddresses
      const who = {
        clusterId: 'local',
        from: 3,
        to: 1,
        address: '',
        configIndex: 0,
        level: 4,
        disk: 0,
        lastIndex: 0,
        foundingId: 0,
      }
      await rawPeer(address!, [encodeHello(who, 'recovery'), maps]).ended
    }
    return {}
  },
}
