import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { describe, it } from 'node:test'
import { promisify } from 'node:util'
import { CEILING_BYTES } from '../../../src/protocol/node-limits.js'
import { memorySettingsOf } from '../../../src/server/process/gateway-memory.js'

const MIB = 1024 * 1024
const CEILING = CEILING_BYTES.min
const MODULE = new URL('../../../src/gateway/early-collection.js', import.meta.url)

/** Runs the code with the settings of the smallest gateway, and returns the number that it prints. */
async function printedBy(code: string): Promise<number> {
  const { flags, env } = memorySettingsOf(CEILING, true)
  const program = `
    import { setTimeout as sleep } from 'node:timers/promises'
    import { collectEarly, residentBytesAfterGarbage } from '${MODULE}'
    const { rss } = process.memoryUsage
    ${code}`
  const args = [...flags, '--input-type=module', '--eval', program]
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...env } })
  return Number.parseInt(stdout, 10)
}

describe('a gateway at its ceiling', () => {
  it('returns the memory of dead objects, so that connections can use it', async () => {
    const resident = await printedBy(`
      globalThis.calls = Array.from({ length: 500_000 }, (_, k) => ({ k, parts: [k, k] }))
      collectEarly(${CEILING})
      globalThis.connections = Buffer.alloc(${CEILING} - rss(), 1)
      globalThis.calls = undefined
      for (let k = 0; k < 40 && rss() > ${CEILING - 30 * MIB}; k++) await sleep(100)
      console.log(rss())`)
    assert.ok(resident <= CEILING - 30 * MIB, `${resident} bytes are resident`)
  })

  it('does not report dead buffers as a reason for a restart', async () => {
    const reported = await printedBy(`
      globalThis.message = Buffer.alloc(${CEILING}, 1)
      globalThis.message = undefined
      await sleep(0)
      console.log(residentBytesAfterGarbage(${CEILING}))`)
    assert.ok(reported < CEILING, `${reported} bytes are reported`)
  })

  it('reports buffers that are in use', async () => {
    const reported = await printedBy(`
      globalThis.message = Buffer.alloc(${CEILING}, 1)
      console.log(residentBytesAfterGarbage(${CEILING}))`)
    assert.ok(reported > CEILING, `${reported} bytes are reported`)
  })
})
