import assert from 'node:assert/strict'
import { after, before, describe, it, mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { purposeOf } from '../../../../src/protocol/call-purpose.js'
import { RefusalError } from '../../../../src/protocol/refusal.js'
import { eventually } from '../../../support/harness/eventually.js'
import { MemoryPort } from './memory-port.js'
import { encodeCommand } from './raw-client.js'

const RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])"

/** A test with a port and one client. */
function itWithClient(title: string, test: (client, port: MemoryPort) => Promise<void>): void {
  it(title, { timeout: 60_000 }, async () => {
    using port = new MemoryPort()
    await test(await port.connect(), port)
  })
}

/** Sends all commands at once, and checks the replies. */
async function expectReplies(
  client,
  dialogue: readonly (readonly [string, string | RegExp])[],
): Promise<void> {
  const replies = await Promise.all(dialogue.map(([command]) => client.line(command)))
  for (const [index, [command, expected]] of dialogue.entries())
    if (typeof expected === 'string') assert.equal(replies[index], expected, command)
    else assert.match(replies[index], expected, command)
}

const refuse = (code, only?: string) => (method) => {
  if (method === (only ?? method)) throw new RefusalError(code, 'because')
}

describe('the handshake of a Redis client', () => {
  itWithClient('has the types that Lettuce and go-redis need', (client) =>
    expectReplies(client, [
      ['GET a', '$-1'],
      ['HELLO 4', /^-NOPROTO/],
      [
        'hello 3 auth default token setname billing',
        /^%7 .*version \$5 8.4.0 \$5 proto :3 \$2 id :1 \$4 mode \$10 standalone \$4 role \$6 master/,
      ],
      ['GET a', '_'],
      ['CLIENT SETINFO LIB-NAME Lettuce', '+OK'],
      ['CLIENT MAINT_NOTIFICATIONS ON', /^-ERR unknown subcommand 'MAINT_NOTIFICATIONS'/],
      ['CLIENT GETNAME', '$7 billing'],
      ['SUBSCRIBE +switch-master', '>3 $9 subscribe $14 +switch-master :1'],
    ]),
  )

  itWithClient('shows StackExchange.Redis a standalone master', (client) =>
    expectReplies(client, [
      ['CLIENT ID', ':1'],
      ['CONFIG GET databases', '*0'],
      ['SENTINEL MASTERS', /^\*2 /],
      ['INFO replication', /^\$\d+ # Replication role:master/],
      ['INFO server', /redis_version:8.4.0 redis_mode:standalone lockkeeper_version:/],
      ['CLUSTER NODES', /^-ERR This instance has cluster support disabled/],
      ['GET __Booksleeve_TieBreak', '$-1'],
      ['ECHO \0\xff\r\x80', '$4 \0\xff\r\x80'],
      ['SUBSCRIBE __Booksleeve_MasterChanged', /^\*3 \$9 subscribe/],
      ['PING', '*2 $4 pong $0 '],
    ]),
  )
})

describe('a command of a Redis client', () => {
  itWithClient('takes one call to take, extend or release a lock', async (client, port) => {
    await expectReplies(client, [
      ['SET a mine NX PX 500', '+OK'],
      ['PEXPIRE a 900', ':1'],
    ])
    assert.equal(await client.call('EVAL', RELEASE, 1, 'a', 'mine'), ':1')
    assert.deepEqual(port.calls, ['swap', 'swap', 'swap'])
  })

  itWithClient('is never answered from what the connection remembers', async (client, port) => {
    const other = await port.connect()
    for (const [command, reply] of [
      [['GET', 'a'], '$6 theirs'],
      [['FENCE', 'a', 'mine'], '$-1'],
      [['EVAL', RELEASE, 1, 'a', 'mine'], '$-1'],
      [['SET', 'a', 'mine', 'IFEQ', 'mine'], '$-1'],
    ]) {
      await client.line('SET a mine NX')
      await other.line('SET a theirs XX')
      assert.equal(await client.call(...command), reply)
      assert.equal(await other.line('DEL a'), ':1')
    }
  })

  itWithClient('gets the token of a key that the same script or transaction takes', async (client, port) => {
    const take = "redis.call('set', KEYS[1], 'v', 'nx') local token = redis.call('fence', KEYS[1], 'v') "
    assert.equal(
      await client.call('EVAL', `${take} return {token}`, 1, 'a'),
      `*1 :${port.keys.get('a').token}`,
    )
    for (const use of ['token + 1', 'tonumber(token)', "'' .. token"])
      assert.match(await client.call('EVAL', `${take} return ${use}`, 1, 'b'), /^-REFUSED .*token/)
    await expectReplies(client, [
      ['MULTI', '+OK'],
      ['SET b v NX', '+QUEUED'],
      ['FENCE b v', '+QUEUED'],
    ])
    assert.equal(await client.line('EXEC'), `*2 +OK :${port.keys.get('b').token}`)
  })

  itWithClient(
    'says what this server is if it is not for locks, and writes nothing',
    async (client, port) => {
      const refused = [
        'SET a 1',
        'SETEX a 5 1',
        'SET a 1 GET',
        'MSET a 1',
        'LPUSH a 1',
        'ZADD a 1 b',
        'SUBSCRIBE a',
        'PUBLISH a-channel a:1',
        'BLPOP a 0',
      ]
      await expectReplies(
        client,
        [...refused, 'GET \xff'].map((line) => [line, /^-UNSUPPORTED .*This is Lockkeeper/]),
      )
      assert.deepEqual(port.calls, [])
      for (const call of ["'set', 'b', 1", "'incr', 'b'"])
        assert.match(
          await client.call('EVAL', `redis.call('setnx', 'a', 1) redis.pcall(${call}) return 1`, 0),
          /This is Lockkeeper/,
        )
      await expectReplies(client, [
        ['MULTI', '+OK'],
        ['SETNX a 1', '+QUEUED'],
        ['SET b 1', /This is Lockkeeper/],
        ['EXEC', /^-EXECABORT/],
      ])
      assert.equal(port.keys.size, 0)
    },
  )

  itWithClient('cannot forge a reply with a line break', async (client) => {
    await expectReplies(client, [
      ['X\r\n+OK', /^-UNSUPPORTED unknown command 'X {2}\+OK'/],
      ['PING', '+PONG'],
    ])
  })

  itWithClient('is refused before it writes if its reply is too large', async (client, port) => {
    const script = "redis.call('setnx', 'a', 1) local v = ARGV[1] return {v, v, v, v, v}"
    assert.match(await client.call('EVAL', script, 0, 'x'.repeat(16_000)), /the reply has more than 65536/)
    assert.equal(port.keys.size, 0)
  })

  itWithClient(
    'logs the remedy for Redlock with several nodes, and not for a constant value',
    async (client, port) => {
      for (const [value, hints] of [
        ['1', 0],
        ['3f1c9a7be02d4c55a1b0', 1],
      ]) {
        assert.equal(await client.call('SET', value, value, 'NX'), '+OK')
        assert.equal(await (await port.connect()).call('SET', value, value, 'NX'), '$-1')
        assert.equal(port.warnings.filter((text) => /Redlock.*give it one client/.test(text)).length, hints)
      }
    },
  )

  itWithClient(
    'extends and releases beyond the rate, from any connection, but takes nothing',
    async (client, port) => {
      await (await port.connect()).line('SET a mine NX PX 500')
      port.before = (method, request) =>
        purposeOf(method === 'read' ? 'readKeys' : method, request) === 'takes' && refuse('BUSY')(method)
      const extend = "return redis.call('pexpire', KEYS[1], redis.call('pttl', KEYS[1]) + 400)"
      assert.equal(await client.call('EVAL', extend, 1, 'a'), ':1')
      assert.equal(port.keys.get('a').ttlLeftMs, 900)
      const takeOrExtend =
        "return redis.call('set', KEYS[1], 'mine', 'nx') or redis.call('pexpire', KEYS[1], 700)"
      assert.equal(await (await port.connect()).call('EVAL', takeOrExtend, 1, 'a'), ':1')
      assert.match(await client.call('EVAL', takeOrExtend, 1, 'b'), /^-TRYAGAIN/)
      await expectReplies(await port.connect(), [
        ['AUTH token', '+OK'],
        ['GET b', /^-TRYAGAIN/],
        ['SET a theirs NX', /^-TRYAGAIN/],
        ['WATCH a', '+OK'],
        ['GET a', '$4 mine'],
        ['MULTI', '+OK'],
        ['PEXPIRE a 800', '+QUEUED'],
        ['EXEC', '*1 :1'],
      ])
      assert.equal(await (await port.connect()).call('EVAL', RELEASE, 1, 'a', 'mine'), ':1')
      assert.equal(port.keys.size, 0)
    },
  )

  itWithClient('does not run in a transaction whose WATCH has failed', async (client, port) => {
    port.before = refuse('BUSY', 'read')
    await expectReplies(client, [
      ['WATCH a', /^-TRYAGAIN/],
      ['MULTI', '+OK'],
      ['SETNX b 1', '+QUEUED'],
      ['EXEC', /^-EXECABORT/],
    ])
  })
})

describe('a Redis command that the core refuses', () => {
  for (const [code, ofWrite, ofRead, closes] of [
    ['NO_LEADER', 'UNKNOWN', 'TRYAGAIN', true],
    ['STOPPING', 'UNKNOWN', 'TRYAGAIN', true],
    ['NOT_LEADER', 'TRYAGAIN', 'TRYAGAIN', true],
    ['INTERNAL', 'UNKNOWN', 'REFUSED', false],
    ['BUSY', 'TRYAGAIN', 'TRYAGAIN', false],
    ['LIMIT', 'REFUSED', 'REFUSED', false],
    ['PERMISSION_DENIED', 'NOPERM', 'NOPERM', false],
    ['UNAUTHENTICATED', 'NOAUTH', 'NOAUTH', false],
  ])
    itWithClient(
      `with ${code} is the error ${ofWrite}, also in a script, and ${ofRead} for a read`,
      async (_, port) => {
        port.before = refuse(code)
        for (const [words, expected] of [
          [['SET', 'a', 'v', 'NX'], ofWrite],
          [['EVAL', "return redis.pcall('setnx', 'a', 'v') and 0", 0], ofWrite],
          [['GET', 'a'], ofRead],
        ]) {
          const client = await port.connect()
          assert.match(await client.call(...words), new RegExp(`^-${expected} `))
          assert.equal(await client.line('PING'), closes ? 'closed' : '+PONG')
        }
      },
    )
})

describe('a pipeline', () => {
  itWithClient('does not wait for a leader again for each command on a key', async (client, port) => {
    port.before = refuse('NO_LEADER')
    await expectReplies(client, [
      ['SETNX a 1', /^-UNKNOWN/],
      ['SETNX a 2', /^-TRYAGAIN the command was not done/],
    ])
    assert.deepEqual(port.calls, ['swap'])
  })

  itWithClient(
    'overlaps commands on different keys, and keeps the order of one key and of replies',
    async (client, port) => {
      let open!: (value?: unknown) => void
      const gate = new Promise((resolve) => {
        open = resolve
      })
      port.before = (_, { keys }) => keys[0].name === 'slow' && gate
      const done = expectReplies(client, [
        ['SETNX slow 1', ':1'],
        ['GET slow', '$1 1'],
        ['PING', '+PONG'],
        [`SETNX quick ${'too long to be merged '.repeat(20).replaceAll(' ', '-')}`, ':1'],
      ])
      await eventually('the later key is set', 30_000, () => port.keys.get('quick'))
      assert.deepEqual(port.calls, ['swap', 'swap'])
      const waiting = '+PONG\r\n:1\r\n'.length
      await eventually(
        'the replies that wait count as buffered',
        30_000,
        () => port.buffers.heldBytes === waiting || undefined,
      )
      open()
      await done
      assert.equal(port.buffers.heldBytes, 0)
    },
  )

  itWithClient('overlaps transactions on different keys', async (client, port) => {
    const keys = Array.from({ length: 50 }, (_, k) => `key-${k}`)
    await expectReplies(
      await port.connect(),
      keys.map((key) => [`SETNX ${key} v`, ':1']),
    )
    port.calls.length = 0
    const reads = () => port.calls.filter((call) => call === 'read').length
    port.before = () => eventually('each WATCH has begun', 30_000, () => reads() >= keys.length || undefined)
    await expectReplies(
      client,
      keys.flatMap((key) => [
        [`WATCH ${key}`, '+OK'],
        [`GET ${key}`, '$1 v'],
        ['MULTI', '+OK'],
        [`DEL ${key}`, '+QUEUED'],
        ['EXEC', '*1 :1'],
      ]),
    )
    assert.deepEqual([port.keys.size, reads()], [0, 2 * keys.length])
  })

  itWithClient('reads no other key before an earlier WATCH has taken effect', async (client, port) => {
    const order: string[] = []
    port.before = async (_, { keys: [{ name }] }) => {
      if (name === 'guard') await sleep(50)
      order.push(name)
    }
    await Promise.all([client.line('WATCH guard'), client.line('GET other')])
    assert.deepEqual(order, ['guard', 'other'])
  })

  itWithClient('has at most 512 commands in progress', async (client, port) => {
    let [running, most] = [0, 0]
    port.before = async (_, { keys }) => {
      running += keys.length
      most = Math.max(most, running)
      await eventually('the pipeline is full', 30_000, () => most >= 512 || undefined)
      running -= keys.length
    }
    await expectReplies(
      client,
      Array.from({ length: 1_200 }, (_, k) => [`SETNX key-${k} v`, ':1']),
    )
    assert.equal(most, 512)
  })

  itWithClient('is not read while its client does not read', async (client, port) => {
    client.socket.pause().write(encodeCommand(['ECHO', 'x'.repeat(60_000)]).repeat(800))
    await eventually('the replies are stuck', 30_000, () => port.sockets[0]?.writableNeedDrain || undefined)
    await sleep(200)
    assert.ok(port.sockets[0].writableLength < 1_000_000 && port.sockets[0].bytesRead < 40_000_000)
  })

  itWithClient('of endless scripts lets other connections take turns', async (client, port) => {
    const other = await port.connect()
    let finished = 0
    const scripts = Array.from({ length: 200 }, (_, k) =>
      client.call('EVAL', 'while 1 do end', 1, k).then(() => finished++),
    )
    await scripts[0]
    assert.equal(await other.line('PING'), '+PONG')
    assert.ok(finished < 200)
    await Promise.all(scripts)
  })

  itWithClient('is finished after its client has closed its side', async (client) => {
    const done = expectReplies(client, [
      ['SETNX a 1', ':1'],
      ['DEL a', ':1'],
    ])
    client.socket.end()
    await Promise.all([done, client.closed])
  })

  itWithClient('ends at QUIT, and at a protocol error, after the replies before it', async (client, port) => {
    await expectReplies(client, [
      ['SETNX a 1', ':1'],
      ['QUIT', '+OK'],
      ['DEL a', 'closed'],
    ])
    const other = await port.connect()
    const replies = await Promise.all([other.line('EXISTS a'), other.send('*x\r\n'), other.line('DEL a')])
    assert.deepEqual(replies, [':1', '-REFUSED Protocol error: invalid multibulk length', 'closed'])
  })
})

describe('the locks of one pipeline', () => {
  // On a busy machine, the time slice of the connection could end between two commands.
  before(() => void mock.method(performance, 'now', () => 0))
  after(() => mock.restoreAll())
  const KEYS = ['a', 'b', 'c']
  /** In one write, so that they arrive together. */
  async function together(client, commands: string[][]): Promise<string[]> {
    client.socket.cork()
    const replies = commands.map((words) => client.call(...words))
    client.socket.uncork()
    return await Promise.all(replies)
  }
  const take = (client) =>
    together(
      client,
      KEYS.map((key) => ['SETNX', key, `of-${key}`]),
    )

  itWithClient(
    'are taken in one swap and released in another, each with its own token',
    async (client, port) => {
      const requests: unknown[] = []
      port.before = (_, request) => void requests.push(request.requests)
      assert.deepEqual(await take(client), [':1', ':1', ':1'])
      assert.equal(new Set(KEYS.map((key) => port.keys.get(key).token)).size, 3)
      const releases = KEYS.map((key) => ['EVAL', RELEASE, '1', key, `of-${key}`])
      assert.deepEqual(await together(client, [...releases, ['SETNX', 'd', 'v']]), [':1', ':1', ':1', ':1'])
      assert.deepEqual([requests, [...port.keys.keys()]], [[3, 3, undefined], ['d']])
    },
  )

  itWithClient('are taken although one of them is held by another client', async (client, port) => {
    await (await port.connect()).line('SETNX b other')
    let counted = 0
    port.before = (_, { requests = 1 }) => {
      counted += requests
    }
    assert.deepEqual(await take(client), [':1', ':0', ':1'])
    assert.equal(counted, 3, 'each counts once toward the rate')
    assert.equal(String(port.keys.get('b').value), 'other')
  })

  itWithClient(
    'are taken although one of them is refused, and then no longer together',
    async (client, port) => {
      port.before = (_, { keys }) =>
        keys.some(({ name }) => name === 'b') && refuse('PERMISSION_DENIED')('swap')
      const [a, b, c] = await take(client)
      assert.deepEqual([a, b!.split(' ')[0], c], [':1', '-NOPERM', ':1'])
      port.calls.length = 0
      await together(client, [
        ['SETNX', 'x', 'v'],
        ['SETNX', 'y', 'v'],
      ])
      assert.deepEqual(port.calls, ['swap', 'swap'])
    },
  )

  for (const [code, error] of [
    ['NO_LEADER', /^-UNKNOWN/],
    ['INTERNAL', /^-UNKNOWN/],
    ['NOT_LEADER', /^-TRYAGAIN/],
  ] as const)
    itWithClient(`are not sent again after ${code}`, async (client, port) => {
      port.before = refuse(code)
      for (const reply of await take(client)) assert.match(reply, error)
      assert.deepEqual(port.calls, ['swap'])
    })
})

describe('a node as Sentinel', () => {
  itWithClient('names itself as the master, and the others as Sentinels', (client) =>
    expectReplies(client, [
      ['SENTINEL get-master-addr-by-name any', '*2 $14 node-1.example $4 7401'],
      ['SENTINEL sentinels any', /^\*1 .* ip \$3 ::1 \$4 port \$4 7402 /],
      ['SENTINEL masters', /lockkeeper .* flags \$6 master .* mymaster /],
      ['SENTINEL constructor any', /^-UNSUPPORTED unknown subcommand/],
    ]),
  )

  itWithClient('names no master while it has no leader', async (client, port) => {
    port.before = refuse('NO_LEADER')
    await expectReplies(client, [
      ['SENTINEL get-master-addr-by-name any', '*-1'],
      ['SENTINEL masters', /master,s_down/],
    ])
  })
})
