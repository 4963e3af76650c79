import * as grpc from '@grpc/grpc-js'
import {
  type FencedClaim,
  fencedFetch,
  fencingHeaders,
  RedisGuard,
} from '../../../src/client/guards/index.js'
import { SQL_LIBRARIES, type SqlLibraryName, type UniformGuard } from './sql-libraries.js'

/** Reads a balance, waits for `between`, and writes the balance less the amount, with which it resolves. */
export type Withdraw = (
  claim: FencedClaim,
  amount: number,
  between?: () => Promise<unknown>,
) => Promise<number>

export type AccountKind = SqlLibraryName | 'redis' | 'http' | 'grpc'

export interface Balance {
  readonly balance?: number
}

const serialize = (message: Balance) => Buffer.from(JSON.stringify(message))
const deserialize = (bytes: Buffer): Balance => JSON.parse(bytes.toString())
const method = (path: string, isStream: boolean) => ({
  ...{ path, requestStream: isStream, responseStream: isStream },
  ...{ requestSerialize: serialize, requestDeserialize: deserialize },
  ...{ responseSerialize: serialize, responseDeserialize: deserialize },
})
/** Both set the balance if the request has one, and reply with the balance. */
export const BANK = { access: method('/Bank/Access', false), stream: method('/Bank/Stream', true) }

export function callBank(
  client: grpc.Client,
  headers: Record<string, string>,
  message: Balance,
  signal?: AbortSignal,
): Promise<Balance> {
  return new Promise((resolve, reject) => {
    const metadata = grpc.Metadata.fromHttp2Headers(headers)
    const call = client.makeUnaryRequest(
      BANK.access.path,
      serialize,
      deserialize,
      message,
      metadata,
      (error, reply) => (error === null ? resolve(reply!) : reject(error)),
    )
    signal?.addEventListener('abort', () => call.cancel())
  })
}

export function sqlWithdraw(guard: UniformGuard): Withdraw {
  return (claim, amount, between) =>
    guard.transaction(claim, async (run) => {
      const [row] = await run('select balance from accounts where id = 1')
      await between?.()
      const left = Number(row!.balance) - amount
      await run(`update accounts set balance = ${left} where id = 1`)
      return left
    })
}

function inTwoRequests(access: (claim: FencedClaim, message: Balance) => Promise<unknown>): Withdraw {
  return async (claim, amount, between) => {
    const balance = Number(await access(claim, {})) - amount
    await between?.()
    await access(claim, { balance })
    return balance
  }
}

/** An account behind a guard of this kind. */
export async function openAccount(
  kind: AccountKind,
  url: string,
): Promise<{ withdraw: Withdraw; close?(): unknown }> {
  if (kind === 'http') {
    const send = (claim: FencedClaim, message: Balance) =>
      fencedFetch(claim, url, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(message),
      })
    return { withdraw: inTwoRequests(async (claim, message) => (await send(claim, message)).text()) }
  }
  if (kind === 'grpc') {
    const client = new grpc.Client(url, grpc.credentials.createInsecure())
    const withdraw = inTwoRequests(
      async (claim, message) => (await callBank(client, fencingHeaders(claim), message)).balance,
    )
    return { withdraw, close: () => client.close() }
  }
  if (kind === 'redis') {
    const client = new (await import('ioredis')).Redis(url)
    const guard = new RedisGuard((args) => client.call(...args))
    const withdraw = inTwoRequests((claim, { balance }) =>
      balance === undefined
        ? guard.call(claim, 'get', 'balance')
        : guard.call(claim, 'set', 'balance', balance),
    )
    return { withdraw, close: () => client.quit() }
  }
  const library = await SQL_LIBRARIES[kind](url)
  return { withdraw: sqlWithdraw(library.guard()), close: () => library[Symbol.asyncDispose]() }
}
