import { KEY_CALLS } from '../../protocol/key-calls.js'
import { CALLER_LEFT } from '../../protocol/refusal.js'
import type { ClientConnection } from '../admission/client-connection.js'
import type { RedisCalls } from './keys/key-access.js'

export function redisCallsOf(client: ClientConnection): RedisCalls {
  return {
    readKeys: (request, authorization) => client.call('readKeys', request, authorization),
    swap: (request, authorization) => client.call('swap', request, authorization),
    listNames: (request, authorization) => client.call('listNames', request, authorization),
    watch(method, request, authorization, { onSnapshot, onEnd }) {
      const { requestSerialize, responseDeserialize } = KEY_CALLS[method]
      const call = client.open(
        { method, request: requestSerialize(request as never), authorization, timeoutMs: 0 },
        {
          onResponse(response) {
            onSnapshot(responseDeserialize(response) as never)
            call.resume()
          },
          onEnd: (refusal) => onEnd(refusal ?? CALLER_LEFT),
        },
      )
      return () => call.cancel()
    },
  }
}
