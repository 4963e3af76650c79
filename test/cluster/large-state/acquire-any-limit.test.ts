import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { Machine } from '../../../src/machine/machine.js'
import { acquireAny, open, RAISE } from '../../unit/machine/commands.js'

it('refuses to take free names beyond the claims that a session may have', () => {
  const { claimsPerSessionMax, candidateNamesMax: length } = LIMITS
  const machine = new Machine()
  machine.apply({ at: 0, commands: [RAISE, open(101)] })
  const take = (slot: number) => {
    const names = Array.from({ length }, (_, k) => `${slot}/${k}`)
    return machine.apply({ at: 0, commands: [{ ...acquireAny(1, names, length), slot }] }).replies[0]
  }
  const requests = claimsPerSessionMax / length
  for (let slot = 0; slot < requests; slot++) assert.equal(take(slot).kind, 'grantedAny')
  assert.match(take(requests).message, /claims per session/)
})
