import type { Random } from '../../../src/testing/simulated/random.js'
import { randomScript, TTL_UNIT_MS } from '../../unit/gateway/redis/random-scripts.js'

/** In UTF-8. */
export const KEYS = ['a', 'b', 'orders/\xc3\xa4 1']
const VALUES = ['one', 'two', '', '10', '\0\xff\r\n\x80', '\xef\xbb\xbfmark']
const NOT_TIMES = ['0', '-5', 'soon', '1.5', '+7', '007', '', '99999999999999999999']

/** Makes commands that Lockkeeper supports, some of them invalid. */
export class RandomCommands {
  constructor(
    private readonly random: Random,
    /** Whether the Redis to compare with has IFEQ and DELEX. */
    private readonly hasIfEqual: boolean,
  ) {}

  key = () => this.random.pick(KEYS)
  #value = () => this.random.pick(VALUES)

  command(): string[] {
    const { random, key } = this
    const value = this.#value
    const index = () => `${random.integer(-6, 6)}`
    const [name, ...args] = random.pick([
      () => this.#set(),
      () => this.#set(),
      () => this.#set(),
      () => [random.pick(['GET', 'TTL', 'PTTL']), key()],
      () => [random.pick(['MGET', 'EXISTS', 'DEL', 'UNLINK']), key(), ...random.some(KEYS, 0.3)],
      () => ['SETNX', key(), value()],
      () => ['MSETNX', key(), value(), key(), value()],
      () => ['GETRANGE', key(), index(), index()],
      () => ['PEXPIRE', key(), this.#time(1)],
      () => ['EXPIRE', key(), this.#time(1_000)],
      () => (this.hasIfEqual ? ['DELEX', key(), ...random.pick([[], ['ifeq', value()]])] : ['PING']),
      () =>
        random.pick([
          ['PING'],
          ['ECHO', value()],
          ['GET'],
          ['GET', key(), key()],
          ['MSETNX', key(), value(), key()],
        ]),
    ])()
    return [random.chance(0.5) ? name : name.toLowerCase(), ...args]
  }

  script(): string[] {
    return [
      'EVAL',
      randomScript(this.random),
      '2',
      this.key(),
      this.key(),
      this.#value(),
      this.#value(),
      this.#value(),
    ]
  }

  #set(): string[] {
    const { random } = this
    const conditions = [
      ['NX'],
      ['nx'],
      ['XX'],
      ['XX'],
      ['xx', 'NX'],
      ...(this.hasIfEqual ? [['IFEQ', this.#value()]] : []),
    ]
    const expiries = [[], ['PX', this.#time(1)], ['ex', this.#time(1_000)], ['KEEPTTL']]
    const options = [random.pick(conditions), random.pick(expiries)]
    if (random.chance(0.2)) options.push(random.pick([['GET'], ['GET'], ['KEEPTTL'], ['LATER'], ['PX']]))
    return ['SET', this.key(), this.#value(), ...(random.chance(0.5) ? options : options.reverse()).flat()]
  }

  #time(unitMs: number): string {
    return this.random.chance(0.1)
      ? this.random.pick(NOT_TIMES)
      : `${(this.random.integer(1, 3) * TTL_UNIT_MS) / unitMs}`
  }
}
