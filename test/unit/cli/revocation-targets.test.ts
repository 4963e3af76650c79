import assert from 'node:assert/strict'
import { it } from 'node:test'
import { doubtsAbout } from '../../../src/cli/certificates/revocation-checks.js'
import { targetsIn } from '../../../src/cli/certificates/revocation-targets.js'

it('refuses a name that would match nothing, unless it is literal', () => {
  const subjects = ['CN=other', '/CN=other', 'subject=CN = a', 'O=admin, CN=a', 'name:a']
  for (const name of [...subjects, ' a', 'a\r', '"a"', 'a,b', 'bill*', '*', 'certs/clients/a', 'tls.crt']) {
    assert.throws(() => targetsIn(`name:${name}`, false), /nothing was revoked/, name)
    assert.equal(targetsIn(`name:${name}`, true)[0]!.selector, `name:${name}`)
  }
})

it('takes the names that certificates usually have', () => {
  for (const name of [
    'billing',
    'Doe, Jo',
    '*.example.com',
    'spiffe://example/ns/a',
    'system:node:a',
    "O'Neil",
    'a@b.c',
  ])
    assert.equal(targetsIn(`name:${name}`, false)[0]!.selector, `name:${name}`)
})

it('warns of a name that is unknown, is a role, or has tokens', () => {
  const policy = { users: [{ name: 'anna' }], roles: [{ name: 'payments' }], tokens: [{ user: 'ben' }] }
  const doubts = (name: string) => doubtsAbout({ selector: `name:${name}` }, { absent: [], policy }).join()
  assert.equal(doubts('anna'), '')
  assert.match(doubts('Anna'), /not a user/)
  assert.match(doubts('payments'), /is a role/)
  assert.match(doubts('ben'), /stay valid/)
})
