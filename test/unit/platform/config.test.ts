import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, describe, it } from 'node:test'
import { RAFT_DEFAULTS } from '../../../raft/index.js'
import { DEFAULT_STORAGE, loadFounderConfig, loadNodeConfig } from '../../../src/platform/config/config.js'
import { ConfigError } from '../../../src/platform/config/config-error.js'

const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-config-'))
after(() => rmSync(directory, { recursive: true }))

const file = join(directory, 'cluster.yaml')

const VALID = `cluster:
  id: orders
nodes:
  - id: 1
    peer: 127.0.0.1:7201
    client: 127.0.0.1:7101
    data: ./data/1
  - id: 2
    peer: 127.0.0.1:7202
    client: 127.0.0.1:7102
    data: ./data/2
  - id: 3
    peer: 127.0.0.1:7203
    client: 127.0.0.1:7103
    data: ./data/3
`

function load(text: string, id = 1) {
  writeFileSync(file, text)
  return loadFounderConfig(file, id)
}

/** Changes the valid file and checks that it is refused, with an error that contains all expected parts. */
function refused(change: (valid: string) => string, ...expected: (string | RegExp)[]): string {
  const changed = change(VALID)
  assert.notEqual(changed, VALID, 'the file was changed')
  return refusal(() => load(changed), file, ...expected)
}

function refusal(attempt: () => unknown, ...expected: (string | RegExp)[]): string {
  try {
    attempt()
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error))
    for (const part of expected) assert.match(error.message, part instanceof RegExp ? part : literal(part))
    return error.message
  }
  assert.fail('it was accepted')
}

const literal = (text: string) => new RegExp(text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'))
const replace = (what: string, by: string) => (valid: string) => valid.replace(what, by)

describe('a valid configuration file', () => {
  it('has the configuration of each node; its data directory becomes absolute', () => {
    const own = load(VALID, 2)
    assert.equal(own.id, 2)
    assert.equal(own.clusterId, 'orders')
    assert.equal(own.client, '127.0.0.1:7102')
    assert.equal(own.peer, '127.0.0.1:7202')
    assert.equal(own.data, resolve('data/2'))
    assert.deepEqual(
      own.nodes.map((node) => node.id),
      [1, 2, 3],
    )
  })

  it('may have the same local address for operators on each machine, but not twice on one', () => {
    const nodes = (hosts: readonly string[]): string =>
      hosts
        .map((host, k) => {
          const [peer, client] = [`${host}:${7201 + k}`, `${host}:${7101 + k}`]
          return `  - { id: ${k + 1}, peer: '${peer}', client: '${client}', data: /data/${k}, admin: '127.0.0.1:7301' }\n`
        })
        .join('')
    const head = 'cluster: { id: orders }\nnodes:\n'
    assert.equal(load(head + nodes(['10.0.0.1', '10.0.0.2', '10.0.0.3']), 2).admin, '127.0.0.1:7301')
    refusal(
      () => load(head + nodes(['10.0.0.1', '10.0.0.1', '10.0.0.3'])),
      file,
      'nodes[1].admin',
      'the same as nodes[0].admin',
    )
    refusal(
      () => load(VALID.replace(/^( *)client: 127.0.0.1:7102$/m, '$&\n$1admin: 127.0.0.1:7201')),
      file,
      'nodes[1].admin',
      'the same as nodes[0].peer',
    )
  })

  it('may name an issuer of tokens; the file with its keys becomes absolute', () => {
    const auth = 'auth: { jwt: { issuer: https://login.test, audience: locks, keys: ./keys.json } }\n'
    assert.deepEqual(load(VALID + auth).jwt, {
      issuer: 'https://login.test',
      audience: 'locks',
      keys: resolve('keys.json'),
      nameClaim: 'sub',
      rolesClaim: 'roles',
    })
    assert.equal(load(VALID).jwt, undefined)
    const loadWith = (more: string) => load(`${VALID}auth: { jwt: { issuer: a, audience: b, ${more} } }\n`)
    assert.equal(loadWith('keysUrl: https://login.test/jwks').jwt?.keysUrl, 'https://login.test/jwks')
    refusal(() => loadWith(''), file, 'auth.jwt.keys', 'or their URL as keysUrl')
    for (const url of ['http://login.test/jwks', 'login.test', 'https://a:b@login.test'])
      refusal(() => loadWith(`keysUrl: ${url}`), file, 'auth.jwt.keysUrl', 'the https URL')
    refusal(
      () => load(`${VALID}auth: { jwt: { issuer: a, keys: b } }\n`),
      file,
      'auth.jwt.audience',
      'is missing',
    )
  })

  it('may list any number of nodes unless it is for a new cluster', () => {
    const data = join(directory, 'data-4')
    const fourth = `  - id: 4\n    peer: 127.0.0.1:7204\n    client: 127.0.0.1:7104\n    data: ${data}\n`
    writeFileSync(file, VALID + fourth)
    refusal(() => loadFounderConfig(file, 4), file, 'has 4 entries')
    assert.equal(loadNodeConfig(file, 4).nodes.length, 4)
  })

  it('has the defaults of Raft if it has no timing section', () => {
    const { heartbeatTicks, electionTicks } = RAFT_DEFAULTS
    assert.deepEqual(load(VALID).timing, {
      tickMs: 10,
      heartbeatTicks,
      electionTicks,
    })
  })

  it('keeps six ticks between heartbeats if it has only a short election timeout', () => {
    for (const electionTicks of [13, 30])
      assert.equal(load(`${VALID}timing:\n  electionTicks: ${electionTicks}\n`).timing.heartbeatTicks, 6)
  })

  it('may set the checkpoint interval in a storage section', () => {
    assert.deepEqual(load(VALID).storage, DEFAULT_STORAGE)
    assert.equal(load(`${VALID}storage:\n  checkpointMiB: 1\n`).storage.checkpointMiB, 1)
    assert.equal(load(`${VALID}storage:\n  checkpointMiB: 16\n`).storage.checkpointMiB, 16)
  })

  it('may allow more connections in a clients section', () => {
    assert.equal(load(VALID).clients.connectionsMax, 0)
    assert.throws(() => load(`${VALID}clients:\n  connectionsMax: 15\n`), /from 16 to 16384/)
    assert.equal(load(`${VALID}clients:\n  connectionsMax: 16384\n`).clients.connectionsMax, 16_384)
  })

  it('may change one value of the timing section and keep the other defaults', () => {
    assert.equal(load(`${VALID}timing:\n  tickMs: 50\n`).timing.tickMs, 50)
    assert.equal(load(`${VALID}timing:\n  tickMs: 50\n`).timing.electionTicks, RAFT_DEFAULTS.electionTicks)
  })

  it('may name a directory for audit logs, in which each node has its own', () => {
    assert.equal(load(VALID).audit, undefined)
    assert.equal(load(`${VALID}audit:\n  operations: all\n`).audit, undefined)
    const { audit } = load(`${VALID}audit:\n  directory: /var/log/lockkeeper\n`)
    const directory = `/var/log/lockkeeper/${load(VALID).id}`
    assert.deepEqual(audit, {
      directory,
      operations: 'interventions',
      maxFileBytes: 67_108_864,
      maxFiles: 10,
    })
  })

  it('may have host names, and IPv6 addresses in brackets and quotes', () => {
    load(
      VALID.replace('127.0.0.1:7201', 'lock-1.internal:7201').replace(
        '127.0.0.1:7202',
        '"[2001:db8::1]:7202"',
      ),
    )
  })

  it('may have the same data directory on different machines', () => {
    load(
      VALID.replaceAll(/data\/\d/g, 'data')
        .replaceAll(/127\.0\.0\.1:7.0(\d)/g, 'host-$1:7201')
        .replaceAll(/client: (.*):7201/g, 'client: $1:7101'),
    )
  })
})

describe('a configuration file is refused', () => {
  it('if a key is missing', () => {
    refused(
      replace('    peer: 127.0.0.1:7202\n', ''),
      `${file}:8: `,
      'nodes[1].peer is missing',
      'write host:port',
    )
  })

  it('if a section is missing', () => {
    refused(replace('cluster:\n  id: orders\n', ''), file, 'cluster is missing', 'with the key id')
  })

  it('if it is empty', () => {
    for (const text of ['', ' \n', '# later\n', '---\n'])
      refused(() => text, file, 'is empty', 'cluster-configs/three.yaml')
  })

  it('if it has an unknown key', () => {
    refused(
      replace('peer: 127.0.0.1:7202', 'per: 127.0.0.1:7202'),
      `${file}:9: nodes[1].per`,
      'remove it, or change it to one of: id, peer, client, data',
    )
  })

  it('if it has an unknown section', () => {
    refused(
      (valid) => `${valid}timings:\n  tickMs: 5\n`,
      `${file}:17: timings`,
      'cluster, nodes, timing, storage',
    )
  })

  it('if an address has no port', () => {
    refused(
      replace('127.0.0.1:7103', '127.0.0.1'),
      `${file}:14: nodes[2].client is "127.0.0.1"`,
      'write host:port',
    )
  })

  it('if a port is out of range', () => {
    refused(replace('127.0.0.1:7103', '127.0.0.1:71030'), 'nodes[2].client', 'write host:port')
  })

  it('if other machines can not connect to an address', () => {
    refused(replace('127.0.0.1:7103', '0.0.0.0:7103'), 'nodes[2].client', 'at which they reach this machine')
  })

  it('if a node id is not a number from 1 to 999', () => {
    refused(
      replace('id: 3', 'id: three'),
      `${file}:12: nodes[2].id is "three"`,
      'write a whole number from 1',
    )
    refused(replace('id: 3', 'id: 0'), 'nodes[2].id is 0', 'write a whole number from 1')
  })

  it('if the cluster id has spaces', () => {
    refused(replace('orders', '"my orders"'), `${file}:2: cluster.id is "my orders"`, 'write 1 to 64 letters')
  })

  it('if it is not valid YAML, with the line of the error', () => {
    refused(
      replace('    peer: 127.0.0.1:7202', '   peer: 127.0.0.1:7202'),
      `${file}:9: `,
      'not valid YAML',
      'check the indentation',
    )
  })

  it('if it has the same key twice', () => {
    refused(
      replace('    data: ./data/2', '    peer: 127.0.0.1:7209\n    data: ./data/2'),
      `${file}:11: `,
      'not valid YAML',
      'unique',
    )
  })

  it('with one message that lists all problems', () => {
    const message = refused((valid) => valid.replace('id: 3', 'id: 0').replace(':7101', ''))
    assert.equal(message.split('\n').length, 2)
  })

  it('if it does not exist', () => {
    const missing = join(directory, 'nothing.yaml')
    refusal(() => loadNodeConfig(missing, 1), missing, 'ENOENT', 'check the path')
  })
})

describe('a configuration file with inconsistent values is refused', () => {
  it('if two nodes have the same id', () => {
    refused(
      replace('id: 3', 'id: 1'),
      `${file}:12: nodes[2].id is 1, the same as nodes[0].id`,
      'give every node its own number',
    )
  })

  it('if a peer and a client address are the same', () => {
    refused(
      replace('127.0.0.1:7103', '127.0.0.1:7201'),
      'nodes[2].client',
      'the same as nodes[0].peer',
      'its own port',
    )
  })

  it('if two nodes have the same data directory, even if the paths are written differently', () => {
    refused(
      replace('./data/3', 'data/../data/1'),
      'nodes[2].data',
      'the same as nodes[0].data',
      'its own directory',
    )
  })

  it('if it has an even number of nodes', () => {
    refused(
      (valid) => valid.split('  - id: 3')[0]!,
      `${file}:4: nodes has 2 entries`,
      'no more failures than one fewer',
      'list 1 node',
    )
  })

  it('if it has no nodes', () => {
    refused(() => 'cluster:\n  id: a\nnodes: []\n', 'nodes has 0 entries', 'list 1 node')
  })

  it('if a single late heartbeat would start an election', () => {
    refused(
      (valid) => `${valid}timing:\n  heartbeatTicks: 30\n`,
      'timing.electionTicks is 60',
      'heartbeatTicks (30)',
      'increase it',
    )
  })

  it('if the checkpoint interval is too short or too long', () => {
    for (const interval of ['0', '0.5', '17', 'often']) {
      refused(
        (valid) => `${valid}storage:\n  checkpointMiB: ${interval}\n`,
        `${file}:17: storage.checkpointMiB is `,
        'write a whole number of MiB from 1 to 16',
      )
    }
  })

  it('if it does not have the requested node', () => {
    refusal(() => load(VALID, 4), file, 'nodes has no node 4, only 1, 2, 3', '--node')
  })
})

describe('the configurations in the package', () => {
  const packaged = (name: string) => loadNodeConfig(join('cluster-configs', name), 1)

  it('are valid and have one, three and five nodes', () => {
    const sizes = ['dev.yaml', 'three.yaml', 'five.yaml'].map((name) => packaged(name).nodes.length)
    assert.deepEqual(sizes, [1, 3, 5])
  })

  it('have the addresses that the documentation uses', () => {
    const clients = packaged('three.yaml').nodes.map((node) => node.client)
    assert.equal(clients.join(), '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103')
  })
})
