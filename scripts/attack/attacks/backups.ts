import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  LockkeeperService,
  type NumberedRequest,
  ReleaseRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { API_LIMITS } from '../../../src/service/limits.js'
import { AttackStream, acquire, GRPC_HEADERS, http2To, RENEWAL } from '../attached.js'
import type { Attack } from '../attack.js'
import { whole } from '../raw-http2.js'

const CHURN_MS = 110_000
const CLAIMS_PER_ROUND = 480
const NAMES_PER_CLAIM = 64
const COOLDOWN_MS = 1_000
/** So that a backup has many parts. */
const BALLAST = { locks: 200, data: 'x'.repeat(16_000) }
const SLOW_READ = { bytes: 300_000, everyMs: 15_000 }
const BURSTS = 2
const WIDE_CLAIMS = 3_000
const WIDE_SLOTS_FROM = CLAIMS_PER_ROUND + BALLAST.locks
const CANCELLING_MS = 25_000
/** A node closes a connection that resets many more. */
const CALLS_PER_CONNECTION = 100
const WINDOW_BYTES = 2 ** 28

/**
 * LevelDB keeps deleted rows while a snapshot is open, and a read skips all of them at once. A node has two defences, and this does not
 * tell them apart: it cuts off the slow backup, and reads one snapshot at a time.
 */
export const slowBackups: Attack = {
  summary: 'a slow backup keeps the records of ended cooldowns on disk, and then four backups read them',
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const client = http2To(address)
    const owner = await AttackStream.open(client)
    await addBallast(owner)
    const stopReading = readSlowly(address)
    const cooldowns = await churn(owner, address)
    stopReading()
    let slowestBurstMs = 0
    for (let k = 0; k < BURSTS; k++) slowestBurstMs = Math.max(slowestBurstMs, await burst(address))
    client.destroy()
    return { cooldowns, slowestBurstMs }
  },
}

/** Each leaves an iterator of LevelDB with its last rows. A large state and short-lived garbage make full collections rare. */
export const cancelledBackups: Attack = {
  summary: `next to ${WIDE_CLAIMS * NAMES_PER_CLAIM} names, backups are cancelled after their first chunk`,
  prepare: async (cluster) => {
    const client = http2To(cluster.clientAddress((await cluster.leader()).id))
    const owner = await AttackStream.open(client)
    await addBallast(owner)
    const namesOf = (k: number): string[] =>
      Array.from({ length: NAMES_PER_CLAIM }, (_, j) => `wide/${k}/${j}`)
    owner.send(Array.from({ length: WIDE_CLAIMS }, (_, k) => acquire(WIDE_SLOTS_FROM + k, 1, namesOf(k))))
    await owner.until(() => owner.answered === BALLAST.locks + WIDE_CLAIMS)
    client.destroy()
  },
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const endMs = performance.now() + CANCELLING_MS
    let backups = 0
    const cancelSome = async (): Promise<void> => {
      const client = http2To(address)
      for (let k = 0; k < CALLS_PER_CONNECTION && !client.destroyed && performance.now() < endMs; k++)
        if (await cancelAfterFirstChunk(backup(client))) backups++
      client.destroy()
    }
    const cancelAll = async (): Promise<void> => {
      while (performance.now() < endMs) await cancelSome()
    }
    await Promise.all([
      beRefused(address, endMs),
      ...Array.from({ length: API_LIMITS.backupsMax }, cancelAll),
    ])
    return { backups }
  },
}

async function addBallast(owner: AttackStream): Promise<void> {
  const { locks, data } = BALLAST
  owner.send(
    Array.from({ length: locks }, (_, k) => acquire(CLAIMS_PER_ROUND + k, 1, [`ballast/${k}`], { data })),
  )
  await owner.until(() => owner.answered === locks)
}

/** Resolves with whether the backup had begun. */
function cancelAfterFirstChunk(call: ClientHttp2Stream): Promise<boolean> {
  let parts = 0
  call.on('data', () => {
    if (++parts === 2) call.close(constants.NGHTTP2_CANCEL)
  })
  return new Promise((resolve) => call.on('close', () => resolve(parts > 0)))
}

async function beRefused(address: string, endMs: number): Promise<void> {
  const client = http2To(address)
  const stream = await AttackStream.open(client)
  const invalid = Array.from({ length: CLAIMS_PER_ROUND }, (_, slot) => acquire(slot, 1, []))
  while (performance.now() < endMs && !stream.isEnded) {
    const answered = stream.answered + invalid.length
    stream.send(invalid)
    await stream.until(() => stream.answered >= answered)
  }
  client.destroy()
}

/** Returns how to stop. */
function readSlowly(address: string): () => void {
  const client = connect(`http://${address}`).on('error', () => undefined)
  const call = backup(client)
  let allowed = 0
  call.on('data', ({ length }: Buffer) => {
    allowed -= length
    if (allowed <= 0) call.pause()
  })
  const reading = setInterval(() => {
    allowed = SLOW_READ.bytes
    call.resume()
  }, SLOW_READ.everyMs)
  return () => {
    clearInterval(reading)
    client.destroy()
  }
}

/** Returns the number of cooldowns. Those of each round reach the disk, because a backup forces a checkpoint. */
async function churn(owner: AttackStream, address: string): Promise<number> {
  const client = withoutWindow(address)
  const checkpoint = async (): Promise<void> => (await begun(backup(client))).close(constants.NGHTTP2_CANCEL)
  const round = async (request: (slot: number) => NumberedRequest): Promise<void> => {
    const answered = owner.answered + 1 + CLAIMS_PER_ROUND
    owner.send([RENEWAL, ...Array.from({ length: CLAIMS_PER_ROUND }, (_, slot) => request(slot))])
    await owner.until(() => owner.answered >= answered)
  }
  let count = 0
  const newNames = (): string[] => Array.from({ length: NAMES_PER_CLAIM }, () => (count++).toString(36))
  let written = Promise.resolve()
  for (
    let seq = 1, endMs = performance.now() + CHURN_MS;
    performance.now() < endMs && !owner.isEnded;
    seq += 2
  ) {
    await Promise.all([round((slot) => acquire(slot, seq, newNames())), written])
    await round((slot) => releaseWithCooldown(slot, seq + 1, owner.tokens.get(slot) ?? 0))
    written = checkpoint()
  }
  await sleep(2 * COOLDOWN_MS)
  await checkpoint()
  client.destroy()
  return count
}

/** The backups wait at their first part, and all go on when the window opens. Returns how long they take, in ms. */
async function burst(address: string): Promise<number> {
  const client = withoutWindow(address)
  await once(client, 'localSettings')
  client.setLocalWindowSize(WINDOW_BYTES)
  const calls = Array.from({ length: API_LIMITS.backupsMax }, () => backup(client).resume())
  const ended = Promise.all(calls.map((call) => new Promise((resolve) => call.on('close', resolve))))
  await Promise.all(calls.map(begun))
  const beganMs = performance.now()
  client.settings({ initialWindowSize: WINDOW_BYTES })
  await ended
  client.destroy()
  return Math.round(performance.now() - beganMs)
}

function withoutWindow(address: string): ClientHttp2Session {
  return connect(`http://${address}`, { settings: { initialWindowSize: 0 } }).on('error', () => undefined)
}

function backup(client: ClientHttp2Session): ClientHttp2Stream {
  const call = client.request({ ...GRPC_HEADERS, ':path': LockkeeperService.backup.path })
  return call.on('error', () => undefined).end(whole(Buffer.alloc(0)))
}

function begun(call: ClientHttp2Stream): Promise<ClientHttp2Stream> {
  return new Promise((resolve) => call.on('response', () => resolve(call)).on('close', () => resolve(call)))
}

function releaseWithCooldown(slot: number, seq: number, token: number): NumberedRequest {
  const value = { ...ReleaseRequest.decode(new Uint8Array()), token, cooldownMs: COOLDOWN_MS }
  return { slot, seq, operation: { $case: 'release', value } }
}
