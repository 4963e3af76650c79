import assert from 'node:assert/strict'
import { it } from 'node:test'
import { InterventionLog } from '../../../src/machine/claims/intervention-log.js'
import { createLogger } from '../../../src/platform/log/logger.js'
import { AppliedLog } from '../../../src/server/metrics/applied-log.js'

const ENTRY = {
  index: 1,
  batches: [],
  events: [],
  changes: [],
  otherNames: [],
  refusedNames: [],
  expiries: [],
  tookMs: 0,
}

it('logs each intervention once, also after a restart and after a snapshot of a peer, and 32 in a second at most', () => {
  const logged: string[] = []
  const logger = createLogger('info', {}, { write: (line) => void logged.push(JSON.parse(line).name) })
  const interventions = new InterventionLog({ touch: () => undefined, remove: () => undefined }, 0)
  const intervene = (name: string): void =>
    interventions.add({ kind: 'forceRelease', name, token: 1, session: 2, note: 'ben', at: 3 })
  const machine = { interventions, at: 0 }
  const replica = { machine } as unknown as ConstructorParameters<typeof AppliedLog>[1]

  intervene('before the start')
  const log = new AppliedLog(logger, replica)
  log.onApplied(ENTRY)
  intervene('a')
  log.onApplied(ENTRY)
  log.onApplied(ENTRY)
  intervene('b')
  intervene('c')
  log.onApplied(ENTRY)
  interventions.restore(interventions.all.map((intervention) => ({ ...intervention })))
  log.onApplied(ENTRY)
  intervene('d')
  log.onApplied(ENTRY)
  assert.deepEqual(logged.splice(0), ['a', 'b', 'c', 'd'])

  for (const perEntry of [200, 1]) {
    machine.at += 1_000
    for (let k = 1; k <= 200; k++) {
      intervene(`${k} of ${perEntry}`)
      if (k % perEntry === 0) log.onApplied(ENTRY)
    }
    assert.deepEqual(
      logged.splice(0).slice(31),
      [`32 of ${perEntry}`, undefined],
      'one line stands for the others',
    )
  }
})

it('logs the program of a session that expired with claims, once a minute, and few lines for many programs', () => {
  const logged: object[] = []
  const write = (line: string): void => {
    const { level: _level, time: _time, msg: _msg, ...fields } = JSON.parse(line)
    logged.push(fields)
  }
  const machine = { interventions: { all: [] }, at: 0 }
  const replica = { machine } as unknown as ConstructorParameters<typeof AppliedLog>[1]
  const log = new AppliedLog(createLogger('info', {}, { write }), replica)
  const end = (label: string, claims: number): void =>
    log.onApplied({ ...ENTRY, expiries: [{ session: 7, label, user: 'shop', claims }] })
  const line = { session: 7, label: 'web-1', user: 'shop', claims: 2 }

  for (let k = 0; k < 3; k++) end('web-1', 2)
  machine.at += 60_000
  end('web-1', 2)
  assert.deepEqual(logged.splice(0), [line, { ...line, repeated: 2 }])

  for (let k = 0; k < 1_000; k++) end(`worker-${k}`, 1)
  assert.equal(logged.length, 64)
})
