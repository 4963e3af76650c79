import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { RefusalError } from '../../../../src/protocol/refusal.js'
import { MemoryPort } from './memory-port.js'

const REFUSALS = {
  'LRANGE a 0 1': 'UNSUPPORTED',
  'NEWWRITE a 1': 'UNSUPPORTED',
  'SET a 1 NX EXAT 9': 'UNSUPPORTED',
  'PUBLISH a 1': 'UNSUPPORTED',
  'BLPOP a 1': 'UNSUPPORTED',
  'SET a 1 NX EX 0': 'REFUSED',
  'SET a 1 NX EX soon': 'REFUSED',
  'SETNX a': 'REFUSED',
  'SELECT -1': 'REFUSED',
}
const PROBES = ['COMMAND DOCS', 'WAIT 0 0', 'WAITAOF 0 0 0', 'EVAL_RO a 0', 'EVALSHA_RO a 0']

describe('a refusal', () => {
  it('has a code at which phpredis throws, also if a script passes it on', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    for (const [command, code] of Object.entries(REFUSALS)) {
      assert.match(await client.line(command), new RegExp(`^-${code} `), command)
      for (const call of ['call', 'pcall']) {
        const reply = await client.call(
          'EVAL',
          `return redis.${call}(unpack(ARGV))`,
          0,
          ...command.split(' '),
        )
        assert.match(reply, new RegExp(`^-${code} `), command)
      }
    }
    for (const script of ['return cjson.encode(1)', 'return nil + 1', 'return ('])
      assert.match(await client.call('EVAL', script, 0), /^-(REFUSED|UNSUPPORTED) /, script)
    assert.deepEqual(port.warnings, [])
  })

  it('begins with ERR only for a probe, and not in a script or a transaction', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    for (const probe of PROBES) assert.match(await client.line(probe), /^-ERR unknown command /)
    assert.match(await client.line('CLIENT TRACKING ON'), /^-ERR unknown subcommand /)
    assert.match(await client.call('EVAL', "redis.call('wait', 0, 0)", 0), /^-UNSUPPORTED /)
    await client.line('MULTI')
    assert.match(await client.line('WAIT 0 0'), /^-UNSUPPORTED /)
  })

  it('of any kind leaves no later command of its transaction queued', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    await client.line('MULTI')
    await client.line('SETNX a')
    assert.match(await client.line('SET lock 1 NX'), /^-REFUSED wrong number/)
    assert.match(await client.line('EXEC'), /^-EXECABORT/)
  })

  it('of a whole transaction is the reply to each command, unless the client is another library than phpredis', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    const transaction = async (): Promise<string> => {
      for (const line of ['MULTI', 'SET a 1 NX', 'SET b 1 NX']) await client.line(line)
      return await client.line('EXEC')
    }
    port.before = () => {
      throw new RefusalError('LIMIT', 'too much')
    }
    assert.match(await transaction(), /^\*2(\s+-REFUSED the command was not done: too much){2}\s*$/)
    await client.line('CLIENT SETINFO LIB-NAME ioredis')
    assert.match(await transaction(), /^-REFUSED /)
  })
})
