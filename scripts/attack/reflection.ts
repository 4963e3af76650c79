import { FRAME, frame, type RawHttp2, whole } from './raw-http2.js'

export const REFLECTION_PATH = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo'
export const LIST_SERVICES = whole(Buffer.from([0x3a, 0]))
/** More than a node reads of a call whose first reply waits. */
export const REFLECTION_REQUESTS = 40

/** Starts a call that needs no credential, with many requests. Returns its stream. */
export function callReflection(raw: RawHttp2): number {
  const requests = Buffer.alloc(REFLECTION_REQUESTS * LIST_SERVICES.length, LIST_SERVICES)
  raw.write(raw.call(REFLECTION_PATH), frame(FRAME.data, 0, raw.stream, requests))
  return raw.stream
}
