import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { REDIS_LIMITS } from '../../../../src/gateway/redis/limits.js'
import { compileScript } from '../../../../src/gateway/redis/lua/script.js'
import { RespError } from '../../../../src/gateway/redis/resp/reply.js'
import { ScriptCache } from '../../../../src/gateway/redis/script-cache.js'
import { Random } from '../../../../src/testing/simulated/random.js'
import { randomScript } from './random-scripts.js'

// test/compatibility/redis/differential.test.ts compares what scripts compute with a real Redis.

function run(source: string) {
  return compileScript(source)(['a', 'b'], ['x', 'y', 'z'], () => 1, {
    stepsLeft: REDIS_LIMITS.scriptStepsMax,
  })
}

const failsWith = (problem: RegExp) => (error) => {
  assert.match(error.text, problem)
  return true
}

const LONG = "local s = 'x' for i = 1, 14 do s = s .. s end "

describe('a Lua script', () => {
  it('writes whole numbers up to 2 ^ 53 in full, so that a token from the clock stays exact', () => {
    const ways = ['tostring(n)', "n .. ''", 'table.concat({n})', 'string.sub(n, 1)']
    for (const way of ways)
      for (const text of ['226269737779213', '-226269737779213', '9007199254740992'])
        assert.equal(run(`local n = ${text} return ${way}`), text, way)
    assert.equal(run('return tostring(2 ^ 54)'), '1.8014398509482e+16')
  })

  for (const [what, source, problem] of [
    ['invalid syntax', 'return\nreturn', /user_script:2:/],
    [
      'a library that is missing, in a branch that never runs',
      'if false then cjson.decode("1") end',
      /'cjson' is not supp/,
    ],
    ['patterns', "return string.match('a', '.')", /'string.match' is not supported/],
    ['patterns as a method', "return ARGV[1]:find('.')", /':find' is not supported/],
    ['pcall', 'pcall(function() end)', /'pcall' is not supported/],
    ['a name that only JavaScript has', 'return constructor', /'constructor' is not supported/],
    ['a global variable', 'owner = 1', /'owner' is a global variable/],
    ['too much source', `return 1${' '.repeat(16_384)}`, /more than 16384 bytes/],
    ['deeply nested parentheses', `return ${'('.repeat(8_000)}1${')'.repeat(8_000)}`, /nested too deeply/],
    ['deeply nested tables', `return ${'{'.repeat(100)}${'}'.repeat(100)}`, /nested too deeply/],
    ['deeply nested blocks', `${'do '.repeat(100)}${'end '.repeat(100)}`, /nested too deeply/],
    ['a long chain of operators', `return 1${'+1'.repeat(8_000)}`, /nested too deeply/],
    ['a long chain of calls', `return type${'()'.repeat(8_000)}`, /nested too deeply/],
  ] as const)
    it(`is refused when it is loaded if it has ${what}`, () => {
      assert.throws(() => compileScript(source), failsWith(problem))
    })

  for (const [what, source, problem] of [
    ['loops forever', 'while true do end', /more than 50000 steps/],
    ['counts forever', 'for i = 1, 0, 0 do end', /steps/],
    ['recurses forever', 'local function f() return f() end f()', /nested more than/],
    ['doubles a string', "local s = 'x' while true do s = s .. s end", /more than 16384 bytes/],
    ['makes many long strings', `${LONG} local t = {} for i = 1, 300 do t[i] = s:sub(2) end`, /steps/],
    ['compares long strings', `${LONG} for i = 1, 300 do local _ = s == s end`, /steps/],
    ['joins long strings', `${LONG} return table.concat({s, s})`, /more than 16384 bytes/],
    ['unpacks a huge range', 'return unpack({}, 1, 1e9)', /steps/],
    ['inserts far before a list', 'table.insert({}, -1e9, 1)', /steps/],
    ['returns a table that contains itself', 'local t = {} t[1] = t return t', /nested more than/],
    [
      'returns a table that doubles at each level',
      'local t = {} for i = 1, 20 do t = {t, t} end return t',
      /steps/,
    ],
    ['changes a library, which other scripts share', 'local r = redis r.call = nil', /readonly/],
    ['adds to a library', 'table.insert(math, 1)', /readonly/],
    [
      'fails, with the line',
      '\n\nreturn nil + 1',
      /^ERR user_script:3: attempt to perform arithmetic on a nil/,
    ],
  ] as const)
    it(`is stopped if it ${what}`, () => assert.throws(() => run(source), failsWith(problem)))

  it('has enough steps to check and set 128 keys', () => {
    const source = `for _, key in ipairs(KEYS) do if redis.call('exists', key) == 0 then return 0 end end
      for i = 1, #KEYS do redis.call('set', KEYS[i], ARGV[1], 'PX', ARGV[2]) end return #KEYS`
    const budget = { stepsLeft: REDIS_LIMITS.scriptStepsMax }
    assert.equal(
      compileScript(source)(Array(128).fill('k'.repeat(512)), ['v', '1'], () => 1, budget),
      128,
    )
  })

  it('fails only with a reply, however it is damaged', () => {
    const random = new Random(3)
    const outcomes = { ran: 0, failed: 0 }
    for (let count = 0; count < 500; count++) {
      const words = randomScript(random).split(' ')
      const damage = random.pick([
        ...words,
        '...',
        '::',
        '\0',
        '\xff',
        '"',
        '[[',
        '--[[',
        '0x',
        '1e',
        'goto',
        '//',
      ])
      words.splice(random.integer(0, words.length), random.integer(0, 1), damage)
      try {
        run(words.join(' '))
        outcomes.ran++
      } catch (error) {
        assert.ok(error instanceof RespError, `${error.stack}\n${words.join(' ')}`)
        outcomes.failed++
      }
    }
    assert.ok(outcomes.ran > 30 && outcomes.failed > 30, JSON.stringify(outcomes))
  })
})

it('the cache of scripts forgets the oldest ones when it is full', () => {
  const cache = new ScriptCache()
  const shas = Array.from({ length: 40 }, (_, k) => cache.load(`return ${k}${' '.repeat(16_000)}`))
  assert.deepEqual(
    [shas[0], shas[39].toUpperCase()].map((sha) => cache.get(sha) !== undefined),
    [false, true],
  )
})
