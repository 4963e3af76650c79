import assert from 'node:assert/strict'
import { Server, ServerCredentials, type sendUnaryData } from '@grpc/grpc-js'
import { LockkeeperService } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'

/** Replies at once to the calls of a `UnaryClient`, at the address that is its argument. */
const server = new Server({ 'grpc.enable_channelz': 0 })
const always = (response: object) => (_: unknown, reply: sendUnaryData<object>) => reply(null, response)

server.addService(LockkeeperService, {
  openSession: always({ session: { id: 1, key: 1 }, ttlMs: 1 }),
  acquire: always({ token: 1, permitNumbers: [] }),
  release: always({}),
  closeSession: always({}),
})
server.bindAsync(process.argv[2]!, ServerCredentials.createInsecure(), assert.ifError)
