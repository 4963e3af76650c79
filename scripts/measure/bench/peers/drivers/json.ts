/** The driver for JSON over HTTP/1, with a connection for each worker. It uses `node:http`, because `fetch` would take more time than the node. */
import { Agent, request } from 'node:http'
import { ADDRESSES } from './drive.js'
import { driveUnary } from './unary.js'

const { hostname, port } = new URL(`http://${ADDRESSES}`)
const agent = new Agent({ keepAlive: true })
const headers = { 'content-type': 'application/json' }

await driveUnary(
  (method, fields) =>
    new Promise((resolve, reject) => {
      const path = `/lockkeeper.v1.Lockkeeper/${method[0]!.toUpperCase()}${method.slice(1)}`
      request({ hostname, port, path, agent, headers, method: 'POST' }, (response) => {
        let body = ''
        response.setEncoding('utf8').on('error', reject)
        response.on('data', (text) => {
          body += text
        })
        response.on('end', () =>
          response.statusCode === 200 ? resolve(JSON.parse(body)) : reject(new Error(body)),
        )
      })
        .on('error', reject)
        .end(JSON.stringify(fields))
    }),
)
