import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { script } from './script.js'
import { Served } from './served.js'

/** Two copies of one image have the same generators, clocks and process id. */
const SAME_IMAGE = `
  const crypto = (await import('node:crypto')).default
  let drawn = 0
  crypto.randomInt = (max) => ++drawn % max
  crypto.randomBytes = (size) => Buffer.alloc(size)
  ;(await import('node:module')).syncBuiltinESMExports()
  Object.defineProperty(process, 'pid', { value: 1 })`
const SAME_CLOCKS = `
  const { bigint } = process.hrtime
  process.hrtime.bigint = () => (new Error().stack.includes('freshRandom') ? 0n : bigint())
  Date.now = () => 0`
const NO_DEVICE = `
  ;(await import('node:fs')).default.openSync = () => { throw new Error('denied') }
  ;(await import('node:module')).syncBuiltinESMExports()`

describe('two processes with the same state of their generators', () => {
  const served = new Served()

  for (const [where, setUp] of Object.entries({
    'and the same clocks': SAME_CLOCKS,
    'and no access to the kernel': NO_DEVICE,
  }))
    it(`${where} get sessions and exported locks of their own`, async () => {
      const run = async () => {
        await using program = script(
          served.address,
          `const { connect } = await import('lockkeeper')
          ${SAME_IMAGE}
          ${setUp}
          const keeper = await connect(addresses, { ttlMs: 60_000, connectTimeoutMs: 60_000 })
          const [lock] = await keeper.tryLockAny(['${where}/1', '${where}/2'])
          const secret = (await lock.export()).reveal()
          const { id } = JSON.parse(Buffer.from(secret.slice('lockkeeper_lock1_'.length), 'base64url'))
          console.log(keeper.session.id, id)
          process.exit()`,
        )
        const { stdout, stderr } = await program.ended()
        assert.match(stdout, /^\d+ \d+\n$/, stderr)
        return stdout.trim().split(' ')
      }
      assert.equal(new Set([...(await run()), ...(await run())]).size, 4)
    })
})
