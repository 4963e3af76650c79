import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DEFAULT_ACQUIRE_OPTIONS } from '../../../src/machine/commands/generated.js'
import { AcquireRequest, ClaimMode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { toCommand } from '../../../src/service/messages/operations.js'

const SAMPLES: Readonly<Record<string, unknown>> = { number: 7, boolean: true, string: 'x', undefined: 'x' }

describe('an acquire with one option', () => {
  for (const [name, standard] of Object.entries(DEFAULT_ACQUIRE_OPTIONS)) {
    const options = { ...DEFAULT_ACQUIRE_OPTIONS, [name]: SAMPLES[typeof standard] }

    it(`has it in its command: ${name}`, () => {
      const mode = name === 'fingerprint' ? ClaimMode.ONCE : ClaimMode.EXCLUSIVE
      const request = { ...AcquireRequest.decode(new Uint8Array()), mode, [name]: options[name as 'owner'] }
      const command = toCommand('acquire', { session: 1, key: 1, slot: 1, seq: 1 }, request)
      assert.deepEqual(command.op === 'acquire' && command.options, options)
    })
  }
})
