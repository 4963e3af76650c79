import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { IdentityFile } from '../../../src/storage/node-disk/index.js'
import { OneNode } from '../service/one-node.js'

const SLOW_WRITE_MS = 1_000

it('a node stops only after the last write of its identity', async (t) => {
  const open = t.mock.method(IdentityFile, 'open')
  const node = await OneNode.inline()
  t.after(() => node.stop())
  const identity = await open.mock.calls[0].result
  const { file } = identity
  const replaceBy = file.replaceBy.bind(file)
  t.mock.method(file, 'replaceBy', (path) => sleep(SLOW_WRITE_MS).then(() => replaceBy(path)))

  const saved = identity.save(identity.facts).then(() => 'saved')
  assert.equal(await Promise.race([saved, node.stopNode()]), 'saved')
})
