// runner: own-process

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { loadNodeConfig } from '../../../src/platform/config/config.js'

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'lockkeeper-forms-')))
process.chdir(directory)
after(() => rmSync(directory, { recursive: true }))
Object.assign(process.env, { HOME: '/srv/me', LK_DATA: '/srv/data', LK_PORT: '7101', LK_EMPTY: '' })

const PLAIN = `cluster:
  id: orders
nodes:
  - id: 1
    peer: 127.0.0.1:7201
    client: 127.0.0.1:7101
    data: /srv/data/1
`
/** Writes `${name}`. */
const variable = (name: string) => `$\{${name}}`
const withData = (path: string) => PLAIN.replace('/srv/data/1', () => path)
const withClient = (address: string) => PLAIN.replace('127.0.0.1:7101', () => address)

function load(content: string | Buffer) {
  writeFileSync('a.yaml', content)
  return loadNodeConfig('a.yaml', 1)
}

describe('a configuration file', () => {
  const SAME = {
    'CRLF and a byte order mark': `\uFEFF${PLAIN.replaceAll('\n', '\r\n')}`,
    'CR alone': PLAIN.replaceAll('\n', '\r'),
    'quotes around every value': PLAIN.replace(/: (.+)/g, ': "$1"'),
    'tabs after the colons': PLAIN.replaceAll(': ', ':\t'),
    'empty sections': `${PLAIN}    listen:\ntiming:\n#  tickMs: 20\nauth:\n  jwt:\nmetrics:\n  prefixes:\n`,
    units: `${PLAIN}timing: { tickMs: 10ms }\nstorage: { checkpointMiB: 2 MiB }\n`,
    'other spellings': `${PLAIN}clients: { mayProfile: No, renewalsPerSecondMax: 15_000 }\n`,
    'a merge key': `${PLAIN}timing: { <<: { tickMs: 10 } }\n`,
    'a URL': withClient('GRPC://127.0.0.1:7101/'),
    'a variable in an address': withClient(`127.0.0.1:${variable('LK_PORT')}`),
    'a variable in a path': withData(`${variable('LK_DATA')}/1/`),
    'a variable without braces': withData('$LK_DATA/1'),
    'a variable with a default': withData(`${variable('LK_EMPTY:-/srv/data')}/1`),
    'a home directory': withData('~/../data/1'),
    'typographic quotes': withData('“/srv/data/1”'),
  }
  for (const [what, content] of Object.entries(SAME))
    it(`means the same with ${what}`, () => assert.deepEqual(load(content), load(PLAIN)))

  it('is refused in another encoding than UTF-8, with the remedy', () => {
    const others = [
      Buffer.from(`\uFEFF${PLAIN}`, 'utf16le'),
      Buffer.from(PLAIN, 'utf16le').swap16(),
      Buffer.from(`# Zürich\n${PLAIN}`, 'latin1'),
    ]
    for (const content of others) assert.throws(() => load(content), /a\.yaml.*save it as UTF-8/s)
  })

  it('takes a priority from 0 to 100', () => {
    const priority = (text: string) => load(`${PLAIN}    leaderPriority: ${text}\n`).leaderPriority
    assert.deepEqual(['0', '"100"'].map(priority), [0, 100])
    for (const text of ['-1', '101', '1.5', 'high'])
      assert.throws(() => priority(text), /leaderPriority.* is .*number/)
  })

  const REFUSED = [
    [
      'an IPv6 address without quotes',
      withClient('[::1]:7101'),
      /^a.yaml:6: .*IPv6 address in quotes[^\n]*$/,
    ],
    ['an IPv6 address without brackets', withClient('::1:7101'), /^a.yaml:6: .*needs brackets/],
    ['a scheme that promises TLS', withClient('https://a:7101'), /^a.yaml:6: .*"tls" turns TLS on/],
    ['a port alone', withClient('7101'), /^a.yaml:6: .*has no host/],
    ['an unset variable', withData('$LK_UNSET/1'), /^a.yaml:7: nodes\[0\].data .*LK_UNSET is not set/],
    ['an empty variable', withClient('a:$LK_EMPTY'), /^a.yaml:6: .*LK_EMPTY is empty[^\n]*$/],
    ['an unknown kind of variable', withData(variable('env:A')), /is not a variable/],
    ['a variable between braces', `${PLAIN}audit: { directory: ${variable('A')} }`, /^a.yaml:8: .*in quotes/],
    ['the home of another user', withData('~bob/a'), /^a.yaml:7: .*whole path/],
    ['tabs as indentation', PLAIN.replace('  id', '\tid'), /^a.yaml:2: .*indent with spaces/],
    ['no-break spaces', PLAIN.replace('  id', '\u00a0\u00a0id'), /^a.yaml:2: .*no-break space/],
    [
      'a tab before the first of two keys',
      PLAIN.replace('  - id', '\t- id'),
      /^a.yaml:4: [^\n]*with tabs[^\n]*$/,
    ],
    [
      'a no-break space before a colon',
      PLAIN.replace('id: 1', 'id\u00a0: 1'),
      /^a.yaml:4: [^\n]*no-break space[^\n]*$/,
    ],
    ['an empty tls', `${PLAIN}    tls:\n`, /^a.yaml:8: nodes\[0\].tls is empty/],
    ['an unknown alias', withData('*a'), /^a.yaml: .*in quotes/],
  ] as const
  for (const [what, content, message] of REFUSED)
    it(`is refused with the cause if it has ${what}`, () =>
      assert.throws(() => load(content), { name: 'ConfigError', message }))

  it('keeps a cluster id of digits as it is written', () => {
    for (const id of ['2026', '007', '1.10', '1e3', 'true'])
      assert.equal(load(PLAIN.replace('orders', id)).clusterId, id)
  })

  it('refuses a prefix for metrics that is a pattern or a list, unless it is escaped', () => {
    const prefixes = (text: string) => load(`${PLAIN}metrics: { prefixes: ${text} }`).metricsPrefixes
    for (const text of ['[orders/*]', 'orders/*']) assert.throws(() => prefixes(text), /not a pattern/)
    assert.throws(() => prefixes('["a/,b/"]'), /several prefixes/)
    assert.deepEqual(prefixes('[a\\*, 007]'), ['a*', '007'])
  })

  it('reads sizes, choices and a single prefix, and expands nothing in a prefix', () => {
    const more =
      'audit: { directory: ~/log, maxFileBytes: 1MiB, operations: ALL }\nmetrics: { prefixes: $SYS/ }'
    const { audit, metricsPrefixes } = load(PLAIN + more)
    assert.deepEqual(audit, {
      directory: '/srv/me/log/1',
      operations: 'all',
      maxFileBytes: 2 ** 20,
      maxFiles: 10,
    })
    assert.deepEqual(metricsPrefixes, ['$SYS/'])
  })

  it('keeps a dollar sign that is doubled, or that begins no variable', () => {
    assert.equal(load(withData('/srv/$$LK_DATA/a$b/$1')).data, '/srv/$LK_DATA/a$b/$1')
  })

  it('keeps a directory that exists under the literal name, also if those of the other nodes do not', () => {
    for (const parent of ['~', variable('LK_DATA'), variable('LK_UNSET')]) {
      mkdirSync(join(parent, '1'), { recursive: true })
      const others = [2, 3].map(
        (id) => `  - { id: ${id}, peer: h${id}:1, client: h${id}:2, data: "${parent}/${id}" }\n`,
      )
      assert.equal(load(withData(`${parent}/1`) + others.join('')).data, join(directory, parent, '1'))
    }
  })
})
