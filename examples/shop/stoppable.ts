import type { Server as HttpServer, ServerResponse } from 'node:http'
import { Server } from 'node:net'

/**
 * Returns a function that stops the server, and resolves when its last response has been sent. Call this before the first request.
 *
 * `server.close()` would wait for the connections that a proxy keeps, and cut off a response that is still being sent.
 */
export function stoppable(server: HttpServer): () => Promise<void> {
  const responses = new Set<ServerResponse>()
  function closeIfAnswered(): void {
    if (server.listening) return
    if (responses.size === 0) server.closeAllConnections()
    else if (![...responses].some((response) => response.writableEnded)) server.closeIdleConnections()
  }
  server.prependListener('request', (_, response) => {
    if (!server.listening) response.setHeader('Connection', 'close')
    responses.add(response)
    response.once('close', () => {
      responses.delete(response)
      closeIfAnswered()
    })
  })
  return () =>
    new Promise((resolve) => {
      for (const response of responses) if (!response.headersSent) response.setHeader('Connection', 'close')
      // In Bun, call `server.close` here instead. It cuts off a response that is still being sent.
      Server.prototype.close.call(server, () => resolve())
      closeIfAnswered()
    })
}
