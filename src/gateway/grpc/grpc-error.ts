import { Metadata, type StatusObject } from '@grpc/grpc-js'
import { grpcStatus, type RefusalError, toRefusal } from '../../protocol/refusal.js'
import { statusDetails } from './status-details.js'

export function grpcError(refusal: RefusalError): StatusObject {
  const { code, message } = refusal
  const grpcCode = grpcStatus(code)
  const metadata = new Metadata()
  metadata.set('lockkeeper-code', code)
  metadata.set('grpc-status-details-bin', statusDetails(grpcCode, toRefusal(refusal)))
  // Replace lone surrogates: gRPC fails to encode them, which would crash the process.
  return { code: grpcCode, details: message.replace(/\p{Cs}/gu, '\ufffd'), metadata }
}
