/**
 * Holders with different tokens all believe that they hold one lock. Each transaction counts the rows of `log`, and appends that count with
 * its token. A stale read then shows as a repeated count, and a late write as a token that falls.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Databases, type LEVELS, type SqlSession, STEP_MS_MAX, stateOf } from './databases.js'

export const NAME = `race/'ü%s:x`
const TRANSACTIONS_PER_HOLD = 3
const COMMITS_OF_EACH_KIND = 60
/** A serialization failure and a deadlock. MariaDB has no SQLSTATE of its own for a row that has changed since the snapshot. */
const isConflict = (error) => ['40001', '40P01'].includes(stateOf(error)) || error.errno === 1020

type Level = (typeof LEVELS)[number]

export interface Racer {
  /** The race lasts until each kind has committed often enough. */
  readonly kind: string
  /** Begins a hold. Its `append` resolves with false if the token is refused. */
  hold(): Promise<{ append(): Promise<boolean>; release?(): Promise<unknown> }>
}

export async function append(run: SqlSession['run'], token: number): Promise<void> {
  const [{ seen }] = await run('select count(*) as seen from log')
  await sleep(Math.random() * 3)
  await run(`insert into log values (${seen}, ${token})`)
}

/** It does what the page says. With `calls: false`, it only leaves out the procedure. */
export function procedureRacer(
  session: SqlSession,
  level: Level,
  nextToken: () => number | Promise<number>,
  { calls = true } = {},
): Racer {
  async function commits(token: number, at: Level, work?: () => Promise<void>): Promise<boolean> {
    for (;;)
      try {
        await session.begin(at)
        if (calls) await session.fence(NAME, token)
        await work?.()
        await session.run('commit')
        return true
      } catch (error) {
        await session.run('rollback')
        if (stateOf(error) === 'LK001') return false
        if (!isConflict(error)) throw error
      }
  }
  const commitsTokenFirst = session.dialect === 'postgres' && !level.startsWith('read ')
  return {
    kind: 'procedure',
    async hold() {
      const token = await nextToken()
      if (commitsTokenFirst) await commits(token, 'read committed')
      return { append: () => commits(token, level, () => append(session.run, token)) }
    },
  }
}

/** Returns what is wrong with the rows, and how many tokens were refused. */
export async function race(databases: Databases, url: string, racers: readonly Racer[]) {
  const commits = new Map(racers.map(({ kind }) => [kind, 0]))
  const endMs = performance.now() + 2 * STEP_MS_MAX
  let refusals = 0
  let isOver = false
  const goesOn = () => !isOver && Math.min(...commits.values()) < COMMITS_OF_EACH_KIND

  async function holdOnce({ kind, hold }: Racer): Promise<void> {
    assert.ok(performance.now() < endMs, `too few commits: ${[...commits]}`)
    // A kind that is ahead pauses for longer, or it would overtake every hold of a slower one.
    const lead = commits.get(kind)! - Math.min(...commits.values())
    await sleep(Math.random() * 10 * (2 + lead))
    const { append, release } = await hold()
    for (let k = 0; k < TRANSACTIONS_PER_HOLD; k++) {
      await sleep(Math.random() * 5)
      if (await append()) commits.set(kind, commits.get(kind)! + 1)
      else refusals++
    }
    await release?.()
  }
  await Promise.all(
    racers.map(async (racer) => {
      while (goesOn()) await holdOnce(racer)
    }),
  ).finally(() => {
    isOver = true
  })

  const rows = await (await databases.open(url)).run('select seen, token from log order by seen, token')
  assert.equal(
    rows.length,
    [...commits.values()].reduce((a, b) => a + b),
  )
  const repeated = rows.length - new Set(rows.map(({ seen }) => seen)).size
  const late = rows.filter(({ token }, k) => k > 0 && Number(token) < Number(rows[k - 1]!.token)).length
  return { harm: { repeated, late }, refusals }
}

export async function assertHarmless(...args: Parameters<typeof race>): Promise<void> {
  const { harm, refusals } = await race(...args)
  assert.deepEqual(harm, { repeated: 0, late: 0 })
  assert.ok(refusals > 0, 'the holders did not overlap')
}
