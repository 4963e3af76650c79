import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listedAddresses, searchNames } from '../../../../src/platform/dns/system-files.js'

test('a host has all addresses that the hosts file lists for it, in any case and as an alias', () => {
  const hosts = '10.0.0.1\tOne one.example # two\n#10.0.0.9 one\n  ::2 other one\r\nwrong one\n'
  assert.deepEqual(listedAddresses('ONE.', hosts), ['10.0.0.1', '::2'])
  assert.deepEqual(listedAddresses('two', hosts), [])
})

test('search domains come first for a name with fewer dots than ndots, and never apply to an absolute name', () => {
  const conf = 'domain old\nsearch a.local local\noptions timeout:1 ndots:2\noptions edns0\n'
  assert.deepEqual(searchNames('x.y', conf), ['x.y.a.local', 'x.y.local', 'x.y'])
  assert.deepEqual(searchNames('x.y.z', conf), ['x.y.z', 'x.y.z.a.local', 'x.y.z.local'])
  assert.deepEqual(searchNames('x.', conf), ['x.'])
  assert.deepEqual(searchNames('x', 'search .'), ['x'])
})
