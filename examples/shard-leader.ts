/**
 * One of several hosts leads a shard and serves it over HTTP; the others redirect to it. All are notified of a new leader.
 *
 *     node dist/examples/shard-leader.js host-a
 *     node dist/examples/shard-leader.js host-b                      on another host, or in another terminal
 *     curl -L http://127.0.0.1:PORT                                  any host: the response is that of the leader
 *     lockkeeper request-release shards/7 --note host-b              hand over to host-b
 *
 * Nodes: LOCKKEEPER_ADDRESSES, host:port with commas.
 */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { hostname } from 'node:os'
import { type Candidate, connect, type Leadership, releaseOnShutdown } from 'lockkeeper'

const ADDRESSES = process.env.LOCKKEEPER_ADDRESSES ?? '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103'

const [host = hostname()] = process.argv.slice(2)
/** Set if this host leads, or has led. `leader` is the newest one that it knows. */
let leadership: Leadership | undefined
let leader: Candidate | undefined

const keeper = await connect(ADDRESSES, { ttlMs: 4_000, label: host })
const election = keeper.election('shards/7')
const server = createServer((_, response) => {
  // By the clock at this moment: false before another host can lead.
  if (leadership?.isLeader) response.end(`${host} serves shard 7 with token ${leadership.token}\n`)
  else if (leader !== undefined && leader.label !== host)
    response.writeHead(307, { location: leader.value }).end()
  else response.writeHead(503, { 'retry-after': '1' }).end('nobody leads shard 7\n')
})
const url = await new Promise<string>((resolve) => {
  server.listen(0, '127.0.0.1', () => resolve(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))
})
console.log(`${host} listens at ${url}`)

const onError = (error: unknown) => console.error(`${host}: ${error}`)
// Both the subscription and the campaign outlast every outage of the cluster.
const unfollow = election.onLeader({
  onNext: (seen) => {
    leader = seen.leader
    console.log(`${host} sees ${leader === undefined ? 'nobody lead' : `${leader.label} lead`}`)
  },
  onError,
})
releaseOnShutdown(keeper)
// With a listener of its own, the program ends with the exit code 0, and not by the signal.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => keeper.close())

await election.lead(serve, { value: url, onError })
unfollow()
// Every request is answered at once, so no connection has one in progress.
server.close()
server.closeAllConnections()

/** Called for each term, which lasts until the leadership is lost, somebody asks for it, or this host stops. */
function serve(term: Leadership): void {
  leadership = term
  term.onReleaseRequested((note) => handOver(term, note).catch(onError))
}

async function handOver(term: Leadership, to: string): Promise<void> {
  const successor = (await election.candidates()).find(({ label }) => label === to)
  if (successor === undefined) await term.resign()
  // If that candidate has left meanwhile, the first in the queue is the next leader.
  else await term.handOver(successor).catch(() => term.resign())
}
