import { Metadata, type StatusObject } from '@grpc/grpc-js'
import { grpcStatus, type RefusalError, toRefusal } from '../../protocol/refusal.js'
import { statusDetails } from './status-details.js'

/** The refusal as the error that gRPC makes a status of. */
export function grpcError(refusal: RefusalError): StatusObject {
  const { code, message } = refusal
  const grpcCode = grpcStatus(code)
  const metadata = new Metadata()
  metadata.set('lockkeeper-code', code)
  metadata.set('grpc-status-details-bin', statusDetails(grpcCode, toRefusal(refusal)))
  // gRPC fails to encode half of a character, and the process would end.
  return { code: grpcCode, details: message.replace(/\p{Cs}/gu, '\ufffd'), metadata }
}
