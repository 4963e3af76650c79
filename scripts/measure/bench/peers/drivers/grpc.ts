/** The driver for a generated grpc-js client with its default options. */
import { credentials } from '@grpc/grpc-js'
import { LockkeeperService } from '../../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { LockkeeperClient } from '../../../grpc-client.js'
import { ADDRESSES } from './drive.js'
import { type DrivenMethod, driveUnary, type UnaryReply } from './unary.js'

const client = new LockkeeperClient(ADDRESSES, credentials.createInsecure())
const defaults: Partial<Record<DrivenMethod, object>> = {}

await driveUnary((method, fields) => {
  defaults[method] ??= LockkeeperService[method].requestDeserialize(Buffer.alloc(0))
  const request = { ...defaults[method], ...fields } as never
  return new Promise((resolve, reject) =>
    client[method](request, (error: Error | null, reply?: object) =>
      error ? reject(error) : resolve(reply as UnaryReply),
    ),
  )
})
