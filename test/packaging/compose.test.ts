import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { it } from 'node:test'
import { parse } from 'yaml'
import { othersOf } from '../../src/cluster/recovery/other-nodes.js'
import { loadCluster, loadNodeConfig } from '../../src/platform/config/config.js'
import { readText } from '../repository/tidy/files.js'
import { needs } from '../support/needs.js'

const FILE = 'cluster-configs/compose/compose.yaml'

it('the file for docker compose publishes the ports at which the nodes are reached, and its files are there', () => {
  const { services } = parse(readText(FILE), { merge: true })
  const { nodes } = loadCluster('cluster-configs/compose/lockkeeper.yaml')
  for (const { id, client, peer, admin, listen } of nodes) {
    const { ports, environment } = services[`node-${id}`]
    assert.equal(environment.LOCKKEEPER_NODE, String(id))
    const published = [client, `127.0.0.1:${admin!.split(':')[1]}`]
    assert.deepEqual(
      ports,
      published.map((address) => `${address}:${address.split(':')[1]}`),
    )
    assert.equal(listen?.client, `0.0.0.0:${client.split(':')[1]}`)
    assert.equal(peer.split(':')[0], `node-${id}`)
  }
  const mounted = Object.values<{ volumes?: string[] }>(services).flatMap(({ volumes = [] }) => volumes)
  for (const volume of mounted.filter((each) => each.startsWith('.')))
    assert.notEqual(readText(join(dirname(FILE), volume.split(':')[0]!)), '')
})

it('a node that rejoins asks the other containers, and not the loopback address of its own', async () => {
  const othersIn = (file: string) => othersOf(loadNodeConfig(`cluster-configs/${file}`, 3))
  assert.deepEqual(await othersIn('compose/lockkeeper.yaml'), ['node-1:7101', 'node-2:7102'])
  assert.deepEqual(await othersIn('three.yaml'), ['127.0.0.1:7101', '127.0.0.1:7102'])
})

it('docker compose accepts the file', { skip: needs('docker-compose') }, () => {
  const { status, stderr } = spawnSync('docker-compose', ['--file', FILE, 'config'], { encoding: 'utf8' })
  assert.equal(status, 0, stderr)
})
