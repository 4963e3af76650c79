import { readFile } from 'node:fs/promises'
import {
  CallCredentials,
  InterceptingCall,
  type Interceptor,
  Metadata,
  type StatusObject,
  status,
} from '@grpc/grpc-js'
import type { BearerToken } from '../options.js'

/** As RFC 6750 defines it. gRPC would show an invalid one in its error. */
const VALID = /^[\w.~+/-]+=*$/
/** All headers of a call together may have 8 KiB. A node ends the connection, which other sessions share, if they have much more. */
const HEADERS_BYTES_MAX = 8 * 1024
const HEADERS_REFUSED = /^the headers of \d+ bytes/
const SHORTER_TOKEN = 'let its issuer leave out claims, such as groups'

class OversizedTokenError extends Error {}

/** The token that the environment names; empty if there is none. */
export function tokenOfEnvironment(): BearerToken {
  const { LOCKKEEPER_AUTH_TOKEN_FILE: file = '', LOCKKEEPER_AUTH_TOKEN: token = '' } = process.env
  return file === '' ? token : () => readFile(file, 'utf8')
}

/**
 * Sends a token with each call. If a node refuses it, and there is a function that may give another one, the call fails
 * as if the node could not be reached, so it is repeated. The second refusal in a row is final.
 */
export class TokenSource {
  readonly #token: BearerToken
  /** Since a node last accepted one. */
  #isRefused = false

  constructor(token: BearerToken) {
    this.#token = token
  }

  readonly interceptor: Interceptor = (options, nextCall) => {
    const isFixed = typeof this.#token === 'string'
    let isFinal = isFixed
    /** Why no token could be sent. gRPC would call it a failure of a plugin. */
    let failure: StatusObject | undefined
    const credentials = CallCredentials.createFromMetadataGenerator((_, callback) => {
      isFinal ||= this.#isRefused
      this.#metadata().then(
        (metadata) => callback(null, metadata),
        (error: Error) => {
          failure =
            error instanceof OversizedTokenError
              ? limit(error.message)
              : unavailable(`there is no token (${error.message})`)
          callback(error)
        },
      )
    })
    return new InterceptingCall(nextCall({ ...options, credentials }), {
      start: (metadata, _, next) =>
        next(metadata, {
          onReceiveMetadata: (received, pass) => {
            this.#isRefused = false
            isFinal = isFixed
            pass(received)
          },
          onReceiveStatus: (ended, pass) => {
            if (failure !== undefined) return pass(failure)
            if (HEADERS_REFUSED.test(ended.details))
              return pass(limit(`the token is too large: ${ended.details}`))
            if (ended.code !== status.UNAUTHENTICATED || isFinal) return pass(ended)
            this.#isRefused = true
            pass(unavailable(ended.details))
          },
        }),
    })
  }

  async #metadata(): Promise<Metadata> {
    const token = (typeof this.#token === 'string' ? this.#token : await this.#token()).trim()
    if (!VALID.test(token)) throw new Error('the token is empty, or has invalid characters')
    if (token.length > HEADERS_BYTES_MAX)
      throw new OversizedTokenError(
        `the token is too large: it has ${token.length} bytes, and the limit for all headers is ${HEADERS_BYTES_MAX} bytes`,
      )
    const metadata = new Metadata()
    metadata.set('authorization', `Bearer ${token}`)
    return metadata
  }
}

function limit(problem: string): StatusObject {
  const metadata = new Metadata()
  metadata.set('lockkeeper-code', 'LIMIT')
  return { code: status.RESOURCE_EXHAUSTED, details: `${problem}; ${SHORTER_TOKEN}`, metadata }
}

/** Without the metadata, which has the code of the refusal. */
function unavailable(details: string): StatusObject {
  return { code: status.UNAVAILABLE, details, metadata: new Metadata() }
}
