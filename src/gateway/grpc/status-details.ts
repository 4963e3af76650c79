import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { Refusal } from '../../protocol/lockkeeper/v1/lockkeeper.js'

const REFUSAL_TYPE = 'type.googleapis.com/lockkeeper.v1.Refusal'
/** The protobuf tags of google.rpc.Status. */
const CODE = (1 << 3) | 0
const MESSAGE = (2 << 3) | 2
const DETAILS = (3 << 3) | 2
/** The protobuf tags of google.protobuf.Any. */
const TYPE_URL = (1 << 3) | 2
const VALUE = (2 << 3) | 2

/**
 * Encodes a google.rpc.Status with the refusal as its detail, for the standard `grpc-status-details-bin`
 * trailer.
 */
export function statusDetails(grpcCode: number, refusal: Refusal): Buffer {
  const writer = new BinaryWriter()
  writer.uint32(CODE).int32(grpcCode).uint32(MESSAGE).string(refusal.message)
  const value = Refusal.encode({ ...refusal, message: '' }).finish()
  writer.uint32(DETAILS).fork().uint32(TYPE_URL).string(REFUSAL_TYPE).uint32(VALUE).bytes(value).join()
  return Buffer.from(writer.finish())
}
