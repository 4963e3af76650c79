import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { exitCodeOf, reportError } from '../../../src/cli/errors.js'
import { CliError, EXIT, exitCodeOfChild } from '../../../src/cli/exit-codes.js'
import { type ErrorCode, LockkeeperError } from '../../../src/client/index.js'
import { ConfigError } from '../../../src/platform/config/config-error.js'

describe('the exit code', () => {
  it('is that of the command', () => {
    assert.deepEqual(
      [0, 1, 75, 255].map((code) => exitCodeOfChild(code, null)),
      [0, 1, 75, 255],
    )
  })

  it('is 128 + n if signal n ended the command, as in a shell', () => {
    assert.deepEqual([exitCodeOfChild(null, 'SIGTERM'), exitCodeOfChild(null, 'SIGKILL')], [143, 137])
  })

  it('distinguishes a timeout, a lost lock, a name in other use, an unavailable cluster and an invalid request', () => {
    const expected: readonly (readonly [ErrorCode, number])[] = [
      ['TIMEOUT', 75],
      ['SESSION_LOST', 75],
      ['SESSION_EXPIRED', 75],
      ['LOCK_LOST', 74],
      ['NOT_CONNECTED', 69],
      ['NO_LEADER', 69],
      ['CONFLICT', 73],
      ['LIMIT', 73],
      ['INVALID', 64],
      ['INTERNAL', 70],
    ]
    for (const [code, exitCode] of expected)
      assert.equal(exitCodeOf(new LockkeeperError(code, '')), exitCode, code)
  })

  it('is 78 if the configuration is invalid', () => {
    assert.equal(exitCodeOf(new ConfigError('a.yaml', [])), EXIT.config)
  })
})

describe('an error', () => {
  it('that is expected is printed as one message, which says what to do', (t) => {
    const error = new CliError(EXIT.notFound, 'command not found: x. Check the PATH', {
      cause: new Error('ENOENT'),
    })
    assert.deepEqual(reported(t, error), [
      EXIT.notFound,
      'lockkeeper: command not found: x. Check the PATH.\n',
    ])
  })

  it('that is not expected is printed once, with its stack and its cause, and exits with 70', (t) => {
    const [exitCode, text] = reported(t, new TypeError('x is not a function', { cause: new Error('why') }))
    assert.equal(exitCode, 70)
    assert.match(
      text,
      /^lockkeeper: unexpected error: TypeError: x is not a function\n +at .*cause.*Error: why\n/s,
    )
    assert.equal(text.split('x is not a function').length, 2)
  })
})

/** The exit code, and what is written to stderr. */
function reported(t: TestContext, error: unknown): [exitCode: number, text: string] {
  let text = ''
  const write = t.mock.method(process.stderr, 'write', (part: string) => {
    text += part
    return true
  })
  const exitCode = reportError(error)
  write.mock.restore()
  return [exitCode, text]
}
