import { describe, it } from 'node:test'
import { LIMITS } from '../../src/machine/commands/limits.js'
import { checkMachine } from '../../src/machine/inspection/invariants.js'
import { Machine } from '../../src/machine/machine.js'
import { assertAsRecorded, readRecording, releases } from './recordings.js'
import { applyPayload, type RecordedLogs, stateOf } from './replay.js'

/**
 * Nodes of different versions apply the same log, and a node applies its own log again after an upgrade. If one of these
 * tests fails, they would grant different tokens: make the change depend on a new feature level.
 */
for (const release of releases()) {
  const { level, limits, logs: own } = readRecording<RecordedLogs>(release, 'logs')
  // A node of 0.11.0 wrote these while real clients of that release and of 0.10.0 shared a schedule.
  const shared = release === '0.11.0' ? readRecording<RecordedLogs>(release, 'old-host-logs').logs : []
  const logs = [...own, ...shared]

  describe(`feature level ${level} behaves as in release ${release}`, () => {
    it('has the same limits', () => assertAsRecorded(LIMITS, limits, 'LIMITS'))

    for (const title of new Set(logs.map((log) => log.title)))
      it(`gives the recorded replies, events and digests when ${title}`, () => {
        for (const [number, { entries, state }] of logs.filter((log) => log.title === title).entries()) {
          const machine = new Machine()
          for (const [index, { payload, result }] of entries.entries()) {
            const applied = applyPayload(machine, Buffer.from(payload, 'latin1'))
            assertAsRecorded(applied, result, `log ${number}, entry ${index}: result`)
          }
          checkMachine(machine)
          assertAsRecorded(stateOf(machine), state, `log ${number}: state`)
        }
      })
  })
}
