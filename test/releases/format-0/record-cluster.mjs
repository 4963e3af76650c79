// Made cluster.json.br and cluster.backup with real nodes of format 0. The fixtures are never made again.
// Usage: node record-cluster.mjs <a build of commit 5c304447> <an empty directory>
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliCompressSync, constants } from 'node:zlib'

const [build, directory] = process.argv.slice(2)
process.chdir(directory)
const cli = `${build}/dist/src/cli/main.js`
const { connect } = await import(`${build}/dist/src/client/index.js`)
const DAY_MS = 86_400_000
const nodes = [1, 2, 3].map((id) => ({
  id,
  client: `127.0.0.1:${27_100 + id}`,
  peer: `127.0.0.1:${27_200 + id}`,
  data: String(id),
}))
const config = {
  cluster: { id: 'old' },
  nodes,
  storage: { checkpointMiB: 1 },
  timing: { electionTicks: 150 },
}
writeFileSync('old.yaml', JSON.stringify(config))
const addresses = nodes.map(({ client }) => client).join()
const running = new Map()
process.on('exit', () => {
  for (const child of running.values()) child.kill('SIGKILL')
})

async function start(id) {
  const args = [cli, 'serve', '--config', 'old.yaml', '--node', id]
  running.set(id, spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] }))
  await once(running.get(id).stdout, 'data')
}

async function stop(id, signal) {
  running.get(id).kill(signal)
  await once(running.get(id), 'exit')
  running.delete(id)
}

const open = (label, ttlMs = DAY_MS) => connect(addresses, { label, ttlMs, connectTimeoutMs: 30_000 })
const leaveWaiting = (request) => Promise.race([request.catch(() => undefined), sleep(100)])

/** Leaves every kind of record, under names with this prefix. */
async function fill(at) {
  const [a, b] = [await open(`${at}a`), await open(`${at}b`)]
  await a.lock([`${at}one`, `${at}two`], { label: 'both', data: 'é😀', lockDelayMs: 5_000 })
  await leaveWaiting(b.lock(`${at}one`, { waitMs: DAY_MS }))
  await leaveWaiting(b.lock(`${at}one`, { priority: 7 }))
  for (const _ of [1, 2]) await a.lock(`${at}again`, { owner: 'task', reentrant: true })
  const reader = await a.lock(`${at}read`, { mode: 'shared' })
  await (await b.lock(`${at}read2`)).downgrade()
  await b.lock(`${at}read`, { mode: 'shared' })
  await leaveWaiting(reader.upgrade())
  const pool = a.semaphore(`${at}pool`, { capacity: 4 })
  const first = await pool.acquire()
  await pool.acquire({ permits: 2 })
  await first.release()
  await (await b.group(`${at}group`).join('first')).update('second')
  const leader = await a.election(`${at}leader`).campaign('a')
  for (const value of ['b', 'c']) await leaveWaiting(b.election(`${at}leader`).campaign(value))
  await leader.handOver((await a.election(`${at}leader`).candidates()).at(-1))
  await a.once(`${at}charge`, () => ({ charged: 42 }), { ttl: '30d', fingerprint: 'card' })
  await a.once(`${at}mail`, () => undefined, { ttl: '30d' })
  await (await a.lock(`${at}cooling`)).release({ restMs: DAY_MS })
  await a.suspend(`${at}closed`, { note: 'for good' })
  await a.suspend(`${at}paused`, { forMs: DAY_MS })
  await a.suspend(`${at}resumed`)
  await a.resume(`${at}resumed`)
  await a.lock([`${at}stolen`, `${at}other`])
  await b.lock(`${at}stolen`, { steal: true })
  await a.lock(`${at}forced`, { lockDelayMs: DAY_MS })
  await b.requestRelease(`${at}forced`)
  await b.forceRelease(`${at}forced`, { note: 'stuck' })
  await b.lock(`${at}again`, { signal: AbortSignal.timeout(100) }).catch(() => undefined)
  await b.lock(`${at}again`, { waitMs: 50 }).catch(() => undefined)
  // Its end grants more names in one entry than later versions do.
  const large = await open('large')
  const names = Array.from({ length: 10 }, (_, k) =>
    Array.from({ length: 60 }, (_, n) => `wide/${at}${k}/${n}`),
  )
  for (const each of names) await large.lock(each)
  const next = names.map((each) => b.lock(each))
  await sleep(200)
  await large.close()
  for (const lock of await Promise.all(next)) await lock.release()
  return a
}

async function causeCheckpoint(keeper) {
  for (let k = 0; k < 70; k++) await (await keeper.lock('filler', { data: 'x'.repeat(16_000) })).release()
  await sleep(1_000)
}

/** The leader writes entries that no other node gets, and is killed. */
async function leaveTail(keeper, name, count) {
  const { leader } = (await keeper.status()).topology
  const direct = await connect(nodes[leader - 1].client, { ttlMs: DAY_MS, label: name })
  const acknowledged = { names: await all(direct.list()), sessions: await all(direct.sessions()) }
  for (const id of [...running.keys()]) if (id !== leader) await stop(id, 'SIGKILL')
  for (let k = 0; k < count; k++) {
    direct.lock(`unacknowledged/${name}/${k}`).catch(() => undefined)
    await sleep(3)
  }
  await sleep(400)
  await stop(leader, 'SIGKILL')
  return { leader, ...acknowledged }
}

async function all(items) {
  const list = []
  for await (const item of items) list.push(item)
  return list
}

function filesOf(id) {
  const paths = readdirSync(String(id), { recursive: true }).filter((path) => !/LOG(\.old)?$/.test(path))
  const files = paths.filter((path) => statSync(`${id}/${path}`).isFile())
  return Object.fromEntries(files.map((path) => [path, readFileSync(`${id}/${path}`).toString('base64')]))
}

async function main() {
  await Promise.all([1, 2, 3].map(start))
  const keeper = await fill('a/')
  await causeCheckpoint(keeper)
  await fill('b/')
  // The node stops in order, and the others continue.
  const stoppedId = (await keeper.status()).topology.leader
  await sleep(500)
  await stop(stoppedId, 'SIGTERM')
  const stopped = filesOf(stoppedId)
  await start(stoppedId)
  await (await keeper.lock('probe')).release()
  await sleep(2_000)
  // This process ends, so that its clients do not repeat their requests when the nodes are back.
  process.stdout.write(
    JSON.stringify({ stopped, first: (await leaveTail(keeper, 'first', 200)).leader }),
    () => process.exit(),
  )
}

if (process.argv[4] === 'first') await main()
else {
  const args = [process.argv[1], build, directory, 'first']
  const { stopped, first } = JSON.parse(execFileSync(process.execPath, args, { maxBuffer: 2 ** 28 }))
  await Promise.all([1, 2, 3].filter((id) => id !== first).map(start))
  const keeper = await open('late')
  await keeper.lock('late/before')
  execFileSync(process.execPath, [cli, 'backup', 'cluster.backup', '--connect', addresses])
  await keeper.once('late/charge', () => 7, { ttl: '30d' })
  const { token } = await keeper.lock('late/after')
  const { leader, names, sessions } = await leaveTail(keeper, 'second', 3)
  const killed = Object.fromEntries([1, 2, 3].map((id) => [id, filesOf(id)]))
  const roles = { deposed: first, leader, follower: 6 - first - leader }
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 }
  const fixture = { stopped, killed, roles, acknowledged: { token, names, sessions } }
  writeFileSync('cluster.json.br', brotliCompressSync(JSON.stringify(fixture), { params }))
  process.exit()
}
