// runner: full-only
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { credentials } from '@grpc/grpc-js'
import { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { SessionCredentials } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { effort } from '../../support/full-run.js'
import { ask, type Call, UnaryError } from '../../support/harness/unary-session.js'
import { blocksOf } from '../../support/pages.js'
import { PLAIN_CLAIM, PLAIN_RELEASE } from '../../unit/service/plain.js'

const WORKERS = 8
const KILLS = effort(2, 4)
const CYCLES_PER_KILL = 200
const DEADLINE_MS = 10_000

/** The service config that the manual recommends to users of other languages. */
function serviceConfig(): string {
  return blocksOf('docs/use/other-languages.md', { language: 'json' })[0]!.code
}

test('a standard gRPC client with the service config of the manual repeats its calls while nodes are killed', {
  timeout: 90_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  using client = Object.assign(
    new LockkeeperClient(`ipv4:${cluster.addresses}`, credentials.createInsecure(), {
      'grpc.service_config': serviceConfig(),
      'grpc.use_local_subchannel_pool': 1,
    }),
    { [Symbol.dispose]: () => client.close() },
  )
  const openSession = client.openSession.bind(client)
  const { session } = await ask(openSession, { ttlMs: 60_000, label: 'stock', key: 7 }, DEADLINE_MS)

  const tokens: number[] = []
  let isOver = false
  const workers = Array.from({ length: WORKERS }, async (_, slot) => {
    for (let seq = 1; !isOver; seq += 2) tokens.push(await cycle(client, session!, slot, seq))
  })
  const working = Promise.all(workers)
  for (let kill = 1; kill <= KILLS; kill++) {
    const before = tokens.length
    const node = kill % 2 === 1 ? await cluster.leader() : cluster.nodes[kill % 3]!
    await node.kill()
    while (tokens.length < before + CYCLES_PER_KILL)
      await Promise.race([working, new Promise((resolve) => setTimeout(resolve, 20))])
    await node.start()
    await cluster.leader()
  }
  isOver = true
  await working
  assert.equal(new Set(tokens).size, tokens.length, 'each has a token of its own')
  t.diagnostic(`${tokens.length} cycles while ${KILLS} nodes were killed`)
})

/** All workers acquire the same lock, so that most of them wait when a node is killed. */
async function cycle(
  client: LockkeeperClient,
  session: SessionCredentials,
  slot: number,
  seq: number,
): Promise<number> {
  const acquire = client.acquire.bind(client)
  const { token } = await complete(acquire, { ...PLAIN_CLAIM, session, slot, seq, names: ['stock'] })
  await complete(client.release.bind(client), { ...PLAIN_RELEASE, session, slot, seq: seq + 1, token })
  return token
}

/**
 * gRPC repeats a call by itself until a part of the reply has arrived. If the node is killed before the rest arrives,
 * the same request is sent again. Any other error rejects.
 */
async function complete<Request, Response>(
  call: Call<Request, Response>,
  request: Request,
): Promise<Response> {
  for (;;) {
    let isPartOfReplyHere = false
    const listening: Call<Request, Response> = (...parameters) =>
      call(...parameters).on('metadata', () => {
        isPartOfReplyHere = true
      })
    try {
      return await ask(listening, request, DEADLINE_MS)
    } catch (error) {
      if (!isPartOfReplyHere || !(error instanceof UnaryError) || error.code !== 'UNAVAILABLE') throw error
    }
  }
}
