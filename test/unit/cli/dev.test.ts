import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { devConfig } from '../../../src/cli/serving/dev-node.js'
import { loadNodeConfig } from '../../../src/platform/config/config.js'

describe('lockkeeper dev', () => {
  it('has the same configuration as cluster-configs/dev.yaml, and needs no init', () => {
    const { data, ...fromFile } = loadNodeConfig('cluster-configs/dev.yaml', 1)
    const { data: ownData, ...own } = devConfig(7101, './data/dev')
    assert.deepEqual([ownData, own.joins], [data, false])
    assert.deepEqual(
      { ...own, joins: true, tokensFromClock: false, nodes: own.nodes.map((node) => ({ ...node, data })) },
      { ...fromFile, nodes: fromFile.nodes.map((node) => ({ ...node, data })) },
    )
  })

  it('uses the given port for clients, and the port 100 above it for peers', () => {
    const { client, peer } = devConfig(9001, './data/other')
    assert.deepEqual([client, peer], ['127.0.0.1:9001', '127.0.0.1:9101'])
  })
})
