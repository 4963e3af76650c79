import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import type { AccountMethods, AccountWrite } from '../../../scripts/demo/account.js'
import { RemoteProcess } from '../../../src/cli/local-cluster/remote-process.js'

const ACCOUNT = new URL('../../../scripts/demo/account.js', import.meta.url)

it('the account of the demo refuses a late write as soon as the next holder has read', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-account-'))
  t.after(() => rm(directory, { recursive: true }))
  await using account = new RemoteProcess<AccountMethods>('the account', ACCOUNT, [join(directory, 'file')])
  const url = await account.call('open')
  await fetch(`${url}?token=2`)
  const late: AccountWrite = { by: 'Ada', token: 1, balance: 90 }
  const response = await fetch(url, { method: 'PUT', body: JSON.stringify(late) })
  assert.deepEqual(await response.json(), { isAccepted: false, greatestToken: 2 })
})
