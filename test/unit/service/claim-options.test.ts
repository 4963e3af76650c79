import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DEFAULT_ACQUIRE_OPTIONS } from '../../../src/machine/commands/generated.js'
import { AcquireRequest, ClaimMode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { reservedNameRefusal } from '../../../src/service/admission/reserved-names.js'
import { toCommand } from '../../../src/service/messages/operations.js'

const SAMPLES: Readonly<Record<string, unknown>> = { number: 7, boolean: true, string: 'x', undefined: 'x' }

describe('an acquire with one option', () => {
  for (const [name, standard] of Object.entries(DEFAULT_ACQUIRE_OPTIONS)) {
    const options = { ...DEFAULT_ACQUIRE_OPTIONS, [name]: SAMPLES[typeof standard] }

    it(`has it in its command: ${name}`, () => {
      const mode = name === 'fingerprint' ? ClaimMode.WORK : ClaimMode.EXCLUSIVE
      const request = { ...AcquireRequest.decode(new Uint8Array()), mode, [name]: options[name as 'owner'] }
      const command = toCommand('acquire', { session: 1, key: 1, slot: 1, seq: 1 }, request)
      assert.deepEqual(command.options, options)
    })
  }
})

describe('an acquire is refused', () => {
  const convert = (fields) =>
    toCommand(
      'acquire',
      { session: 1, key: 1, slot: 1, seq: 1 },
      { ...AcquireRequest.decode(new Uint8Array()), names: ['a'], ...fields },
    )
  const FIELDS = {
    [ClaimMode.PERMITS]: { permits: 1, capacity: 1 },
    [ClaimMode.WORK]: { run: 1, ttlMs: 1, fingerprint: 'x', description: 'x', repeatable: true },
  }

  it('if it has a field that its mode would ignore', () => {
    const { UNSPECIFIED, EXCLUSIVE, SHARED, PERMITS, MEMBER, WORK } = ClaimMode
    for (const mode of [UNSPECIFIED, EXCLUSIVE, SHARED, PERMITS, MEMBER, WORK])
      for (const [own, fields] of Object.entries(FIELDS))
        for (const [field, value] of Object.entries(fields)) {
          const { code } = convert({ mode, [field]: value })
          assert.equal(code, mode === Number(own) ? undefined : 'INVALID', `${field} in ${ClaimMode[mode]}`)
        }
    assert.equal(convert({ run: 0, ttlMs: 0, description: '', repeatable: false }).op, 'acquire')
  })

  it('in the mode ONCE', () => {
    assert.match(convert({ mode: ClaimMode.ONCE }).message, /use CLAIM_MODE_WORK/)
  })

  it('like any other new claim, if its name would be read as the record of another key', () => {
    const reserved = ['a#running', 'a#settled', 'a#not-done-7', 'a#about-7-order%2017']
    const names = [...reserved, 'page#about-us', 'a#not-done-yet', 'a#running/1', 'a#runnings', 'running']
    for (const commandOf of [
      (name) => convert({ names: ['b', name] }),
      (name) => ({ op: 'acquireAny', names: [name] }),
      (name) => ({ op: 'swap', steps: [{ name, action: 'put', seen: 0 }] }),
    ])
      assert.deepEqual(
        names.filter((name) => reservedNameRefusal(commandOf(name))),
        reserved,
      )
    const removal = { op: 'swap', steps: [{ name: reserved[0], action: 'remove', seen: 9 }] }
    assert.equal(reservedNameRefusal(removal), undefined)
  })
})
