export { connectionLimits, descriptorsMax } from '../descriptors.js'
export { ListenError, tryListening } from '../listen.js'
export { Acceptor } from './acceptor.js'
export type { PortConnection } from './connection.js'
export { Connections } from './connections.js'
export { logGrpcTo } from './grpc-logger.js'
export { GrpcPort } from './grpc-port.js'
export { clientOf, connectionOfRequest, HttpPort, type HttpPortOptions, isEncrypted } from './http-port.js'
export {
  CALL_BYTES,
  type ConnectionFigures,
  type ConnectionLimits,
  type PortFigures,
  type PortLimits,
} from './limits.js'
export { connectionOfCall } from './metered-call.js'
export { SocketFilter } from './socket-filter.js'
