import { type IncomingMessage, request as requestHttp } from 'node:http'
import { request as requestHttps } from 'node:https'
import { text } from 'node:stream/consumers'
import type { Credentials } from '../../../../src/platform/tls/credential-files.js'

export interface AdminResponse {
  readonly status: number
  readonly body: string
}

export interface AdminRequest {
  readonly method?: string
  /** With TLS, which needs at least `ca`. */
  readonly credentials?: Partial<Pick<Credentials, 'ca' | 'cert' | 'key'>>
  readonly token?: string
  /** The body. */
  readonly json?: string
  /** The headers `content-type`, `host`, `origin` and `connect-timeout-ms`. */
  readonly type?: string
  readonly host?: string
  readonly origin?: string
  readonly timeoutMs?: number
}

/** Sends a request to the port for operators, on a connection of its own. */
export async function ask(
  address: string,
  path: string,
  {
    method = 'GET',
    credentials,
    token,
    json,
    type = 'application/json',
    host,
    origin,
    timeoutMs,
  }: AdminRequest = {},
): Promise<AdminResponse> {
  const headers = {
    ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    ...(json === undefined ? {} : { 'content-type': type }),
    ...(host === undefined ? {} : { host }),
    ...(origin === undefined ? {} : { origin }),
    ...(timeoutMs === undefined ? {} : { 'connect-timeout-ms': timeoutMs }),
  }
  const request = credentials === undefined ? requestHttp : requestHttps
  const scheme = credentials === undefined ? 'http' : 'https'
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request(`${scheme}://${address}${path}`, { method, headers, agent: false, ...credentials }, resolve)
      .on('error', reject)
      .end(json),
  )
  return { status: response.statusCode!, body: await text(response) }
}

/** The values of one metric, by its other labels than those of the node: `name{a="b"}`. */
export function valuesIn(metrics: string, name: string): Record<string, number> {
  const lines = metrics.split('\n').filter((line) => line.startsWith(`${name}{`))
  return Object.fromEntries(
    lines.map((line) => {
      const [, labels = '', value] = /\{(.*)\} (.*)$/.exec(line)!
      return [labels.replace(/,?(cluster|node)="[^"]*"/g, '').replace(/^,/, ''), Number(value)]
    }),
  )
}
