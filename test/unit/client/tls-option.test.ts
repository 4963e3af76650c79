import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.js'

test('a tls of null is refused, and does not mean a connection without TLS', async () => {
  const closed = connect('127.0.0.1:1', { tls: null, lazy: true }).then((keeper) => keeper.close())
  await assert.rejects(closed, { name: 'CredentialsError' })
})
