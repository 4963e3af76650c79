import assert from 'node:assert/strict'
import { it } from 'node:test'
import { InterventionLog } from '../../../src/machine/claims/intervention-log.js'
import { createLogger } from '../../../src/platform/log/logger.js'
import { AppliedLog } from '../../../src/server/metrics/applied-log.js'

it('logs each intervention once, also after a restart and after a snapshot of a peer, and 32 in a second at most', () => {
  const logged: string[] = []
  const logger = createLogger('info', {}, { write: (line) => void logged.push(JSON.parse(line).name) })
  const interventions = new InterventionLog({ touch: () => undefined, remove: () => undefined }, 0)
  const intervene = (name: string): void =>
    interventions.add({ kind: 'forceRelease', name, token: 1, session: 2, note: 'ben', at: 3 })
  const machine = { interventions, at: 0 }
  const replica = { machine } as unknown as ConstructorParameters<typeof AppliedLog>[1]
  const entry = { index: 1, batches: [], events: [], changes: [], tookMs: 0 }

  intervene('before the start')
  const log = new AppliedLog(logger, replica)
  log.onApplied(entry)
  intervene('a')
  log.onApplied(entry)
  log.onApplied(entry)
  intervene('b')
  intervene('c')
  log.onApplied(entry)
  interventions.restore(interventions.all.map((intervention) => ({ ...intervention })))
  log.onApplied(entry)
  intervene('d')
  log.onApplied(entry)
  assert.deepEqual(logged.splice(0), ['a', 'b', 'c', 'd'])

  for (const perEntry of [200, 1]) {
    machine.at += 1_000
    for (let k = 1; k <= 200; k++) {
      intervene(`${k} of ${perEntry}`)
      if (k % perEntry === 0) log.onApplied(entry)
    }
    assert.deepEqual(
      logged.splice(0).slice(31),
      [`32 of ${perEntry}`, undefined],
      'one line stands for the others',
    )
  }
})
