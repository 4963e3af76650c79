import assert from 'node:assert/strict'
import type { RaftConfig } from '../../../raft/index.js'
import type { CommandReply } from '../../../src/machine/commands/command.js'
import type { PeerItem } from '../../../src/replica/ports/transport.js'
import { acquire, open, release } from '../machine/commands.js'
import { portrait } from '../machine/portrait.js'
import type { HandDrivenNode } from './hand-driven.js'
import { HandDrivenCluster } from './hand-driven-cluster.js'

export const CHECKPOINT_BYTES = 4_000
export const TTL_MS = 3_600_000
/** Long enough for a few of them to fill more than one chunk. */
const LABEL = 'x'.repeat(200)

/** Submits commands, and waits for the replies, in order. */
export async function ask(
  cluster: HandDrivenCluster,
  node: HandDrivenNode,
  ...commands: Parameters<HandDrivenNode['submit']>
): Promise<CommandReply[]> {
  const replies = node.submit(...commands)
  await cluster.until('every command has its reply', () => replies.length === commands.length)
  return replies
}

/** A cluster of three with session 1. Node 3 is cut off, and needs log entries that the others have compacted. */
export async function withOneLeftBehind(locks = 2_000, raft: Partial<RaftConfig> = {}) {
  const cluster = await HandDrivenCluster.start(3, { checkpointBytes: CHECKPOINT_BYTES, raft })
  const leader = await cluster.leader()
  const lost = cluster.nodes.find((node) => node !== leader)!
  await ask(cluster, leader, open(101, TTL_MS))
  await cluster.agree()
  cluster.isolate(lost.id)
  await holdLocks(cluster, leader, locks)
  await loseSight(cluster, leader, lost)
  return { cluster, leader, lost }
}

/** The session acquires this many locks, each in its own slot. */
async function holdLocks(cluster: HandDrivenCluster, leader: HandDrivenNode, locks: number): Promise<void> {
  for (let slot = 0; slot < locks; slot += 50) {
    const batch = Array.from({ length: 50 }, (_, k) =>
      acquire(1, { slot: slot + k, names: [`name ${slot + k}`], label: LABEL }),
    )
    for (const reply of await ask(cluster, leader, ...batch)) assert.equal(reply.kind, 'granted')
  }
}

/** Causes traffic until the leader has compacted entries that the other node lacks. */
export async function loseSight(
  cluster: HandDrivenCluster,
  leader: HandDrivenNode,
  lost: HandDrivenNode,
): Promise<void> {
  const { lastIndex } = lost.replica.status
  for (let cycles = 0; (leader.disk.start?.index ?? 0) <= lastIndex; cycles++) {
    assert(cycles < 1_000, 'the log on disk is compacted at some time')
    await cycle(cluster, leader)
  }
  const isOffered = () => leader.replica.progress().some(({ inSnapshot }) => inSnapshot)
  await cluster.until('unanswered offers have ended', () => !isOffered())
}

let seq = 0

/** Acquires and releases a lock with a long label, in two slots far from the others. */
export async function cycle(cluster: HandDrivenCluster, leader: HandDrivenNode): Promise<void> {
  seq++
  const [reply] = await ask(
    cluster,
    leader,
    acquire(1, { slot: 65_000, seq, names: ['cycle'], label: LABEL }),
  )
  assert(reply?.kind === 'granted')
  await ask(cluster, leader, release(1, reply.token, { slot: 65_001, seq }))
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}

export function chunks(items: readonly PeerItem[]): number {
  return items.filter(({ kind }) => kind === 'snapshot_chunk').length
}

export function assertEqual(cluster: HandDrivenCluster): void {
  const [first, ...others] = cluster.nodes.map(({ machine }) => portrait(machine))
  for (const other of others) assert.deepEqual(other, first)
  for (const { fatal } of cluster.nodes) assert.deepEqual(fatal, [])
}
