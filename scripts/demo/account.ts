import { appendFileSync, readFileSync } from 'node:fs'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { serve } from '../../src/cli/local-cluster/remote-process.js'

/**
 * The resource that the lock protects: a bank account, served over HTTP and stored in a file with one line per read or write.
 * It checks fencing tokens, as every such resource should: it refuses a write if it has seen a greater token.
 */

export interface AccountWrite {
  readonly by: string
  readonly token: number
  readonly balance: number
}

/** The line of a read has only its token. */
type AccountLine = AccountWrite | Pick<AccountWrite, 'token'>

export type WriteResult =
  { readonly isAccepted: true } | { readonly isAccepted: false; readonly greatestToken: number }

const [file] = process.argv.slice(2) as [string]
const append = (line: AccountLine): void => appendFileSync(file, `${JSON.stringify(line)}\n`, { flush: true })
append({ by: 'the bank', token: 0, balance: 100 })

function readLines(): AccountLine[] {
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
  return lines.map((line) => JSON.parse(line) as AccountLine)
}

function history(): AccountWrite[] {
  return readLines().filter((line) => 'balance' in line)
}

/** Stores the token too: no earlier holder may change the balance that this one has read. */
function read(token: number): AccountWrite {
  append({ token })
  return history().at(-1)!
}

function write(request: AccountWrite): WriteResult {
  const greatestToken = Math.max(...readLines().map(({ token }) => token))
  if (request.token < greatestToken) return { isAccepted: false, greatestToken }
  append(request)
  return { isAccepted: true }
}

const server = createServer(async (request, response) => {
  try {
    const reply = request.method === 'PUT' ? write(await bodyOf(request)) : read(tokenOf(request))
    response.end(JSON.stringify(reply))
  } catch (error) {
    response.writeHead(500).end(String(error))
  }
})

function tokenOf(request: IncomingMessage): number {
  return Number(new URL(request.url!, 'http://account').searchParams.get('token'))
}

async function bodyOf(request: IncomingMessage): Promise<AccountWrite> {
  const chunks: Buffer[] = []
  for await (const chunk of request) chunks.push(chunk as Buffer)
  return JSON.parse(Buffer.concat(chunks).toString()) as AccountWrite
}

const methods = {
  /** Resolves with the URL. */
  open: () =>
    new Promise<string>((resolve) => {
      server.listen(0, '127.0.0.1', () =>
        resolve(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`),
      )
    }),
  history,
}
export type AccountMethods = typeof methods

serve(methods)
