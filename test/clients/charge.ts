/** Calls a local provider in work that runs at most once. `lost-replies.test.ts` describes it. */
import { Client, credentials } from '@grpc/grpc-js'
import { connect } from 'lockkeeper'
import Stripe from 'stripe'

const host = '127.0.0.1'
const same = (bytes: Buffer) => bytes
const withStripe = (port: number, timeout: number, httpClient = Stripe.createNodeHttpClient()) =>
  new Stripe('local', {
    host,
    port,
    protocol: 'http',
    timeout,
    httpClient,
    maxNetworkRetries: 0,
    telemetry: false,
  }).charges.create()

const LIBRARIES: Record<string, (port: number, timeoutMs: number) => Promise<unknown>> = {
  async fetch(port, timeoutMs) {
    const response = await fetch(`http://${host}:${port}`, {
      method: 'POST',
      signal: AbortSignal.timeout(timeoutMs),
    })
    throw new Error(await response.text())
  },
  grpc(port, timeoutMs) {
    const client = new Client(`${host}:${port}`, credentials.createInsecure())
    const options = { deadline: Date.now() + timeoutMs }
    return new Promise((_, reject) =>
      client.makeUnaryRequest('/Provider/Charge', same, same, Buffer.alloc(0), options, reject),
    ).finally(() => client.close())
  },
  stripe: withStripe,
  'stripe on fetch': (port, timeoutMs) => withStripe(port, timeoutMs, Stripe.createFetchHttpClient()),
}

await using keeper = await connect(process.env.LOCKKEEPER_ADDRESSES!, {
  ttlMs: 60_000,
  connectTimeoutMs: 60_000,
})
for (const { key, library, port, timeoutMs } of JSON.parse(process.env.CALLS!))
  await keeper
    .once(key, () => LIBRARIES[library]!(port, timeoutMs), { ttl: '1h', atMostOnce: true })
    .catch((error) => console.log(key, error.type, String(error), error.cause?.code))
