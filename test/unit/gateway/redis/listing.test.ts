import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { MemoryPort } from './memory-port.js'

describe('SCAN and KEYS', () => {
  it('continue on another connection, after the last key has gone', async () => {
    using port = new MemoryPort()
    using first = await port.connect()
    using second = await port.connect()
    await first.line('MSETNX a v b v c v')
    const [, cursor] = /^\*2 \$\d+ (\d+) \*2 \$1 a \$1 b$/.exec(await first.line('SCAN 0 COUNT 2'))
    await first.line('DEL a b')
    assert.equal(await second.call('SCAN', cursor), '*2 $1 0 *1 $1 c')
  })

  it('bound their work, and refuse bad input with its cause', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    for (let k = 0; k < 200; k++) port.keys.set(`${'a'.repeat(500)}${k}`, {})
    for (const [line, reply] of [
      ['SCAN 0 COUNT 5000', /^\*2 \$\d+ \d+ \*100 /],
      [`KEYS ${'*a'.repeat(100)}b`, /^\*0$/],
      ['KEYS *', /use SCAN/],
      [`KEYS ${'?'.repeat(513)}`, /more than 512 bytes/],
      ['SCAN 17', /invalid cursor/],
      ['SCAN 0 COUNT 0', /syntax/],
      ['SCAN 0 MATCH', /syntax/],
      ['SCAN 0 TYPE hash', /TYPE is not supported/],
    ])
      assert.match(await client.line(line), reply)
  })
})
