import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { credentials, loadPackageDefinition, type ServiceClientConstructor } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import { service as healthService } from 'grpc-health-check'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { Refusal, RefusalCode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode, until } from './one-node.js'

const packages = createRequire(import.meta.url)
const BUF = fileURLToPath(new URL('../../../../node_modules/.bin/buf', import.meta.url))
/** A test in test/unit/protocol checks that these describe the contract. */
const DESCRIPTORS = new URL('../../../../src/protocol/lockkeeper.binpb', import.meta.url)

interface Package {
  readonly [name: string]: Package & ServiceClientConstructor
}

/** The protocol of the reflection service, as its package has it. */
function reflectionV1(): ServiceClientConstructor {
  const folder = dirname(packages.resolve('@grpc/reflection'))
  const proto = join(folder, '../proto/grpc/reflection/v1/reflection.proto')
  const loaded = loadPackageDefinition(loadSync(proto, { oneofs: true })) as unknown as Package
  return loaded.grpc!.reflection!.v1!.ServerReflection!
}

function healthV1(): ServiceClientConstructor {
  const definition = { 'grpc.health.v1.Health': healthService }
  const loaded = loadPackageDefinition(definition) as unknown as Package
  return loaded.grpc!.health!.v1!.Health!
}

describe('the standard services', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  it('health reports SERVING while there is a leader, and notifies watchers when that ends', async () => {
    const client = new (healthV1())(node.address, credentials.createInsecure())
    for (const service of ['', 'lockkeeper.v1.Lockkeeper']) {
      const answer = await new Promise<{ status: string }>((resolve, reject) => {
        client.Check!({ service }, (error: Error | null, response: { status: string }) =>
          error === null ? resolve(response) : reject(error),
        )
      })
      assert.equal(answer.status, 'SERVING')
    }
    const watched: string[] = []
    let ended = false
    client.Watch!({ service: '' })
      .on('data', ({ status }: { status: string }) => watched.push(status))
      .on('error', () => undefined)
      .on('status', () => {
        ended = true
      })
    await until(() => watched.length > 0)
    await node.stopNode()
    await until(() => ended)
    assert.deepEqual(watched, ['SERVING', 'NOT_SERVING'])
    client.close()
  })

  it('health reports NOT_SERVING without a majority', async () => {
    const lonely = await OneNode.inline(3)
    const client = new (healthV1())(lonely.address, credentials.createInsecure())
    const answer = await new Promise<{ status: string }>((resolve, reject) => {
      client.Check!({ service: '' }, (error: Error | null, response: { status: string }) =>
        error === null ? resolve(response) : reject(error),
      )
    })
    assert.equal(answer.status, 'NOT_SERVING')
    client.close()
    await lonely.stop()
  })

  it('reflection serves the contract as it is written', async () => {
    const asked = await OneNode.inline()
    const client = new (reflectionV1())(asked.address, credentials.createInsecure())
    const stream = client.ServerReflectionInfo!()
    const answers: {
      listServicesResponse?: { service: { name: string }[] }
      fileDescriptorResponse?: { fileDescriptorProto: Buffer[] }
    }[] = []
    stream.on('data', (answer: (typeof answers)[number]) => answers.push(answer)).on('error', () => undefined)
    stream.write({ listServices: '' })
    stream.write({ fileContainingSymbol: 'lockkeeper.v1.Lockkeeper' })
    await until(() => answers.length === 2)
    const names = answers[0]!.listServicesResponse!.service.map(({ name }) => name)
    assert.deepEqual(names.sort(), ['grpc.health.v1.Health', 'lockkeeper.v1.Lockkeeper'])
    const [file] = answers[1]!.fileDescriptorResponse!.fileDescriptorProto
    // What surrounds the only file in the set is the number of its field and its length.
    assert.ok(readFileSync(DESCRIPTORS).subarray(-file!.length).equals(file!))
    stream.end()
    client.close()
    await asked.stop()
  })

  it('reflection is enough for a client in Go to read a refusal from the details of the status', async () => {
    const asked = await OneNode.inline()
    const url = `http://${asked.address}/lockkeeper.v1.Lockkeeper/GetName`
    const data = JSON.stringify({ name: 'x'.repeat(LIMITS.nameBytesMax + 1) })
    const options = ['curl', '--protocol', 'grpc', '--http2-prior-knowledge', '-d', data, url]
    const { stderr } = await new Promise<{ stderr: string }>((resolve) => {
      execFile(BUF, options, (_error, _stdout, stderr) => resolve({ stderr }))
    })
    const { code, message, details } = JSON.parse(stderr) as {
      code: string
      message: string
      details: { type: string; value: string }[]
    }
    assert.deepEqual([code, details[0]?.type], ['resource_exhausted', 'lockkeeper.v1.Refusal'])
    assert.match(message, /^name can have at most 512 bytes/)
    const refusal = Refusal.decode(Buffer.from(details[0]!.value, 'base64'))
    assert.deepEqual([refusal.code, refusal.limit], [RefusalCode.LIMIT, LIMITS.nameBytesMax])
    await asked.stop()
  })
})
