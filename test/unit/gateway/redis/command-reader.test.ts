import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { CommandReader } from '../../../../src/gateway/redis/resp/command-reader.js'
import { RespError } from '../../../../src/gateway/redis/resp/reply.js'
import { Random } from '../../../../src/testing/simulated/random.js'
import { encodeCommand } from './raw-client.js'

/** The commands in `input`, followed by the text of the error if there is one. */
function read(input: string, pieceBytes = () => input.length) {
  const reader = new CommandReader()
  const bytes = Buffer.from(input, 'latin1')
  const results = []
  try {
    for (let at = 0; at < bytes.length;) {
      const end = at + pieceBytes()
      reader.add(bytes.subarray(at, end))
      at = end
      for (let words = reader.next(); words !== undefined; words = reader.next()) results.push(words)
    }
  } catch (error) {
    assert.ok(error instanceof RespError, String(error))
    results.push(error.text)
  }
  return results
}

function randomCommands(random: Random): string[][] {
  const list = (min, max, make) => Array.from({ length: random.integer(min, max) }, make)
  const word = () => list(0, 12, () => random.pick([...'ab\r\n$*-1\0\x16\xff'])).join('')
  return list(1, 5, () => list(1, 4, word))
}

describe('the reader of Redis commands', () => {
  it('reads any bytes, however they are split', () => {
    const random = new Random(1)
    for (let run = 0; run < 300; run++) {
      const commands = randomCommands(random)
      assert.deepEqual(
        read(commands.map(encodeCommand).join(''), () => random.integer(1, 20)),
        commands,
      )
    }
  })

  it('reads damaged input in the same way in one piece and in many, and fails only with a protocol error', () => {
    const random = new Random(2)
    let failures = 0
    for (let run = 0; run < 1_000; run++) {
      const whole = randomCommands(random).map(encodeCommand).join('')
      const at = random.integer(0, whole.length)
      const damage = random.pick(['', '*', '$', '-', '9', '99999', '\r', '\n', '*1\r\n', ' ', '\xa0'])
      const input = whole.slice(0, at) + damage + whole.slice(at + random.integer(0, 3))
      const results = read(input)
      assert.deepEqual(
        read(input, () => random.integer(1, 9)),
        results,
        JSON.stringify(input),
      )
      if (typeof results.at(-1) === 'string') failures++
      for (const result of results)
        if (typeof result === 'string')
          assert.match(result, /^(ERR Protocol error|UNSUPPORTED a command has more than)/)
        else assert.ok(result.length > 0)
    }
    assert.ok(failures > 300)
  })

  it('reads the lines of a health check, and skips empty commands', () => {
    assert.deepEqual(read('PING\r\n\r\n*0\r\n*-1\r\n info  replication\n'), [
      ['PING'],
      ['info', 'replication'],
    ])
  })

  for (const [what, input, problem] of [
    [
      'a long string by its length alone',
      '*2\r\n$3\r\nGET\r\n$536870912\r\n',
      /more than 65536 bytes.*Lockkeeper/,
    ],
    [
      'many strings that are too long together',
      encodeCommand(Array(9).fill('x'.repeat(8_000))),
      /65536 bytes/,
    ],
    ['many arguments by their number alone', '*2000000000\r\n', /more than 1024 arguments/],
    ['nested arrays at the second one', '*1\r\n*1\r\n', /expected '\$', got '\*'/],
    ['a line without an end', 'x'.repeat(9_000), /in one line/],
    ['a request of a browser before its body', 'POST / HTTP/1.1\r\n\r\nDEL lock\r\n', /not HTTP/],
    ['a TLS handshake', '\x16\x03\x01', /no TLS/],
    ['quotes that it would misread', 'DEL "a b"\r\n', /quotes/],
  ] as const)
    it(`refuses ${what}`, () => {
      const results = read(input)
      assert.equal(results.length, 1)
      assert.match(results[0], problem)
    })
})
