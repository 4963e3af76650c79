import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { ClaimMode, ClaimRole } from '../../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { type CycleKind, FIXTURE, RESULT_TTL_MS } from '../workloads.js'
import { drive, newKey, TTL_MS } from './drive.js'

/** The longest, because the session is not renewed. */
const SESSION_TTL_MS = 86_400_000
const CLAIMS: Partial<Record<CycleKind, object>> = {
  semaphore: { mode: ClaimMode.PERMITS, permits: 1, capacity: 4 },
  election: { data: 'value' },
}

export type DrivenMethod =
  'openSession' | 'closeSession' | 'acquire' | 'release' | 'finish' | 'listClaims' | 'listNames'

/** The driver reads only these fields of the replies. */
export interface UnaryReply {
  readonly session?: unknown
  readonly token?: unknown
  readonly recorded?: boolean
  readonly claims?: readonly unknown[]
  readonly names?: readonly unknown[]
}

/** Drives the unary calls of the contract. A request leaves out the fields that have their default. */
export function driveUnary(
  call: (method: DrivenMethod, request: object) => Promise<UnaryReply>,
): Promise<void> {
  return drive({
    async connect() {
      const { session } = await call('openSession', { ttlMs: SESSION_TTL_MS, label: 'bench' })
      return { session, seqs: [] as number[] }
    },
    async acquire({ session, seqs }, name, slot, { cycle, result }) {
      if (cycle === 'read') {
        const { claims } = await call('listClaims', { name, role: ClaimRole.HOLDER })
        return void assert.equal(claims?.length, 1)
      }
      if (cycle === 'list')
        return void assert.equal((await call('listNames', { prefix: name })).names?.length, FIXTURE.count)
      const seq = (seqs[slot] ?? 0) + 1
      seqs[slot] = seq + 1
      if (cycle !== 'once') {
        const { token } = await call('acquire', { session, slot, seq, names: [name], ...CLAIMS[cycle] })
        return () => call('release', { session, slot, seq: seq + 1, token })
      }
      const [key, run] = [newKey(name), randomInt(1, 2 ** 47)]
      const work = { mode: ClaimMode.WORK, run, ttlMs: RESULT_TTL_MS, lockDelayMs: TTL_MS }
      await call('acquire', { session, slot, seq, names: [key], ...work })
      const finish = { session, slot, seq: seq + 1, key, run, result: JSON.stringify(result) }
      return async () => assert.ok((await call('finish', finish)).recorded)
    },
    close: ({ session }) => call('closeSession', { session }),
  })
}
