import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.js'

test('a tls that is not a string is refused, and does not mean a connection without TLS', async () => {
  for (const tls of [null, false, true, { ca: 'text' }]) {
    const closed = connect('127.0.0.1:1', { tls, lazy: true }).then((keeper) => keeper.close())
    await assert.rejects(closed, {
      name: 'CredentialsError',
      message: /^tls is not a string; give the directory/,
    })
  }
})
