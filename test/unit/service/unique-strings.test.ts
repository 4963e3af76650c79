// runner: own-process

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { json } from 'node:stream/consumers'
import { it } from 'node:test'
import { getHeapSnapshot } from 'node:v8'
import { ListNamesRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode } from './one-node.js'
import { operation } from './plain.js'
import { RawStream } from './raw-stream.js'

interface HeapSnapshot {
  readonly snapshot: { readonly meta: { readonly node_fields: string[]; readonly edge_fields: string[] } }
  readonly nodes: number[]
  readonly edges: number[]
  readonly strings: string[]
}

/** The strings in the table in which V8 keeps one of each. */
async function uniqueStrings(): Promise<string[]> {
  const { snapshot, nodes, edges, strings } = (await json(getHeapSnapshot())) as HeapSnapshot
  const { node_fields: nodeFields, edge_fields: edgeFields } = snapshot.meta
  const nameOf = (node: number): string => strings[nodes[node + nodeFields.indexOf('name')]!]!
  const targetOf = (edge: number): number => edges[edge * edgeFields.length + edgeFields.indexOf('to_node')]!
  for (let node = 0, edge = 0; node < nodes.length; node += nodeFields.length) {
    const length = nodes[node + nodeFields.indexOf('edge_count')]!
    if (nameOf(node) === '(Internalized strings)')
      return Array.from({ length }, (_, k) => nameOf(targetOf(edge + k)))
    edge += length
  }
  throw new Error('this version of V8 has another name for its table of strings')
}

// See `LinearHashMap`.
it('keeps the names of locks out of the table of strings, which V8 rehashes in one pause', async (t) => {
  const node = await OneNode.start()
  t.after(() => node.stop())
  const watch = node.client.watch({ name: 'watched' }).on('error', () => undefined)
  await once(watch, 'data')
  const attached = await RawStream.attach(node.client)
  const names = Array.from({ length: 30 }, (_, k) => `held/${k}`)
  await attached.answerTo(0, 1, operation('acquire', { names: names.slice(0, 1) }))
  await attached.answerTo(1, 1, operation('acquire', { names: names.slice(1) }))
  const page = await node.call('listNames', ListNamesRequest.decode(new Uint8Array()))
  assert.equal(page.names.length, names.length)

  const unique = await uniqueStrings()
  assert.ok(unique.includes('watched'))
  assert.deepEqual(
    unique.filter((text) => /^held\/\d+$/.test(text)),
    [],
  )
})
