import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { adminNodesOf, originsOf, sharingHeaders } from '../../../../src/gateway/admin/admin-nodes.js'

const node = (id: number, admin: string | undefined, tls?: string, peer = `node-${id}:7201`) => ({
  id,
  peer,
  client: `node-${id}:7101`,
  data: `/data/${id}`,
  ...(admin === undefined ? {} : { admin }),
  ...(tls === undefined ? {} : { tls }),
})

describe('the other nodes, for the web page', () => {
  it('are those that listen for operators, with an address that a browser can use', () => {
    const nodes = [node(1, '10.0.0.1:7301'), node(2, undefined), node(3, '0.0.0.0:7301', './certs/3')]
    assert.deepEqual(adminNodesOf(nodes), [
      { id: 1, url: 'http://10.0.0.1:7301' },
      { id: 3, url: 'https://node-3:7301' },
    ])
  })

  it('do not include one that listens only on the loopback address of another machine', () => {
    assert.deepEqual(adminNodesOf([node(2, '127.0.0.1:7301')]), [])
    assert.deepEqual(adminNodesOf([node(2, '127.0.0.1:7302', undefined, '127.0.0.1:7202')]), [
      { id: 2, url: 'http://127.0.0.1:7302' },
    ])
  })

  it('share their responses with the pages of each other, and with no other page', () => {
    const nodes = [
      node(1, '10.0.0.1:7301'),
      node(2, '127.0.0.1:7302', undefined, '127.0.0.1:7202'),
      node(3, '10.0.0.3:80'),
    ]
    const origins = originsOf(adminNodesOf(nodes))
    const readerOf = (origin: string | undefined) =>
      sharingHeaders(origins, origin)['access-control-allow-origin']
    for (const origin of [
      'http://10.0.0.1:7301',
      'http://127.0.0.1:7302',
      'http://localhost:7302',
      'http://10.0.0.3',
    ])
      assert.equal(readerOf(origin), origin)
    for (const origin of [
      undefined,
      'null',
      'http://evil.example',
      'https://10.0.0.1:7301',
      'http://10.0.0.1',
    ])
      assert.equal(readerOf(origin), undefined, origin)
  })
})
