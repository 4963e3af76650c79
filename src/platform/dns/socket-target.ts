import { isIP, type Socket, type TcpNetConnectOpts } from 'node:net'
import { KnownName } from './known-names.js'
import { hostOf, portOf } from './names.js'

/** Makes `connect` resolve `host:port` through `KnownName`, and try its IP addresses in turn. */
export function connectTo(address: string, connect: (target: TcpNetConnectOpts) => Socket): Socket {
  const name = KnownName.of(address)
  const socket = connect({
    host: hostOf(address),
    port: portOf(address),
    autoSelectFamily: true,
    lookup: (_host, _options, done) =>
      name.endpoints().then(
        (endpoints) =>
          done(
            null,
            endpoints.map(({ host }) => ({ address: host, family: isIP(host) })),
          ),
        (error) => done(new Error(name.describeFailure(error)), []),
      ),
  })
  name.users.add(socket)
  return socket.once('close', () => name.users.delete(socket)).setNoDelay()
}
