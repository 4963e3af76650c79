import { FRAME, frame, type RawHttp2, whole } from './raw-http2.js'

const PATH = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo'
const LIST_SERVICES = whole(Buffer.from([0x3a, 0]))
/** More than a node reads of a call whose first reply waits. */
const QUESTIONS = 40

/** Starts a call that needs no credential, with many questions. Returns its stream. */
export function askReflection(raw: RawHttp2): number {
  const questions = Buffer.alloc(QUESTIONS * LIST_SERVICES.length, LIST_SERVICES)
  raw.write(raw.call(PATH), frame(FRAME.data, 0, raw.stream, questions))
  return raw.stream
}
