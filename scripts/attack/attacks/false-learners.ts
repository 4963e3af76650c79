import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { TLSSocket } from 'node:tls'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../src/client/connector.js'
import { FRAME_TYPE, withHeader } from '../../../src/cluster/transport/frame-reader.js'
import type { Attack } from '../attack.js'
import { withSlowExtension, withSlowKeys } from './slow-certificates.js'

const LEARNERS = 30
const DURATION_MS = 5_000
const EMPTY_FRAMES = Buffer.alloc(1_000_000, withHeader(FRAME_TYPE.data, Buffer.alloc(0)))

export const falseLearners: Attack = {
  summary: `a client adds ${LEARNERS} learners, which answer the nodes with a megabyte of empty frames`,
  run: (cluster) => answerNodes(cluster, (socket) => socket.resume().write(EMPTY_FRAMES)),
}

export const falseTlsLearners: Attack = {
  summary: `a client adds ${LEARNERS} learners, which answer the nodes with the certificates of slow-certificates`,
  isSecure: true,
  run: (cluster) => {
    const contexts = [withSlowKeys(cluster.tls!), withSlowExtension()]
    return answerNodes(cluster, (socket, learner) => {
      const secureContext = contexts[learner % contexts.length]!
      new TLSSocket(socket, { isServer: true, secureContext }).on('error', () => undefined).resume()
    })
  },
}

/** The learners answer only when all have been added. */
async function answerNodes(
  cluster: LocalCluster,
  answer: (socket: Socket, learner: number) => void,
): ReturnType<Attack['run']> {
  const sockets = new Set<Socket>()
  let isAnswering = false
  const servers = Array.from({ length: LEARNERS }, (_, learner) =>
    createServer((socket) => {
      if (!isAnswering) return socket.destroy()
      sockets.add(socket.on('error', () => undefined))
      answer(socket, learner)
    }).listen(0, '127.0.0.1'),
  )
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const grpc = createConnector(cluster.tls)
  try {
    const leader = cluster.clientAddress((await cluster.leader()).id)
    for (const [k, server] of servers.entries()) {
      const peerAddress = `127.0.0.1:${(server.address() as AddressInfo).port}`
      await grpc.call(
        leader,
        'addMember',
        { id: 4 + k, peerAddress, clientAddress: `127.0.0.1:${1 + k}` },
        5_000,
      )
    }
    isAnswering = true
    await sleep(DURATION_MS)
    return { answered: sockets.size }
  } finally {
    grpc.close()
    for (const server of servers) server.close()
    for (const socket of sockets) socket.destroy()
  }
}
