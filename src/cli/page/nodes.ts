import { toNodeInfo } from '../../client/reading/info.js'
import type { AdminNode } from '../../gateway/admin/admin-nodes.js'
import type { Report } from '../printing/cluster.js'
import { CALLS, type PageCall } from './calls.js'

const SERVICE_PATH = '/lockkeeper.v1.Lockkeeper/'
const REPLY_MS_MAX = 3_000
/** The URL of the node that served the page. Behind a reverse proxy, it may include a path. */
const OWN_URL = new URL('.', location.href).href.slice(0, -1)
/**
 * The token's storage key. It includes the URL, so that clusters behind one proxy don't get each other's
 * tokens.
 */
const TOKEN_KEY = `lockkeeper-token ${OWN_URL}`
/** The statuses with which a proxy reports that it cannot reach the node. */
const PROXY_STATUSES = [502, 503, 504]
const REASON_LENGTH_MAX = 300

interface Reply {
  readonly url: string
  readonly body: Uint8Array
}

class HttpRefusalError extends Error {
  override readonly name = 'HttpRefusalError'

  constructor(
    message: string,
    /** A Connect error code, such as `unauthenticated`, or else the HTTP status, such as `http 403`. */
    readonly code: string,
  ) {
    super(message)
  }
}

/**
 * The browser's connection to the cluster. It starts with the node that served the page, and fails over to
 * the others.
 */
export class Nodes {
  #urls: readonly string[] = [OWN_URL]
  /** The node that replied last. */
  #current = OWN_URL
  #isListed = false

  /** Sends the token with each request until the browser window is closed. */
  signIn(token: string): void {
    sessionStorage.setItem(TOKEN_KEY, token)
  }

  get isSignedIn(): boolean {
    return sessionStorage.getItem(TOKEN_KEY) !== null
  }

  signOut(): void {
    sessionStorage.removeItem(TOKEN_KEY)
  }

  /** Rejects with a `HttpRefusalError`, or with an `Error` if no node answers. */
  async call<Request, Response>(
    { name, request, response }: PageCall<Request, Response>,
    message: Request,
  ): Promise<Response> {
    const reply = await this.#ask(SERVICE_PATH + name, request.encode(message).finish())
    return response.decode(reply.body)
  }

  /** Resolves with the metrics of any one node, and the URL that served them. */
  async metrics(): Promise<{ url: string; text: string }> {
    const reply = await this.#ask('/metrics')
    return { url: reply.url, text: textOf(reply) }
  }

  /**
   * Resolves with each node's status. Rejects if the user has to sign in, or the page's own node refuses the
   * host name.
   */
  async reports(): Promise<Report[]> {
    if (!this.#isListed) {
      const others = JSON.parse(textOf(await this.#ask('/other-nodes'))) as AdminNode[]
      this.#urls = [OWN_URL, ...others.map(({ url }) => url)]
      this.#isListed = true
    }
    return await Promise.all(this.#urls.map((url) => this.#report(url)))
  }

  async #report(url: string): Promise<Report> {
    const { name, request, response } = CALLS.getStatus
    try {
      const reply = await this.#fetch(url, SERVICE_PATH + name, request.encode({}).finish())
      const status = toNodeInfo(response.decode(reply.body))
      const self = status.topology?.members.find(({ id }) => id === status.nodeId)
      return { address: self?.clientAddress ?? url, status }
    } catch (error) {
      if (isUnauthenticated(error) || (url === OWN_URL && isForbidden(error))) throw error
      return { address: url, problem: (error as Error).message }
    }
  }

  /** Tries each node in turn, moving on if one does not answer or is unavailable. */
  async #ask(path: string, body?: Uint8Array): Promise<Reply> {
    const rest = this.#urls.filter((url) => url !== this.#current)
    let problem: unknown
    for (const url of [this.#current, ...rest])
      try {
        const reply = await this.#fetch(url, path, body)
        this.#current = url
        return reply
      } catch (error) {
        // Prefer a refusal, such as "no leader", to the less informative lack of an answer.
        if (!(problem instanceof HttpRefusalError)) problem = error
        if (error instanceof HttpRefusalError && error.code !== 'unavailable') throw error
      }
    throw problem
  }

  async #fetch(url: string, path: string, body?: Uint8Array): Promise<Reply> {
    const token = sessionStorage.getItem(TOKEN_KEY)
    const noAnswer = (): never => {
      throw new Error(`${url} does not answer`)
    }
    const reply = await fetch(url + path, {
      ...(body === undefined ? {} : { method: 'POST', body: body as BodyInit }),
      headers: {
        ...(body === undefined ? {} : { 'content-type': 'application/proto' }),
        ...(token ? { authorization: `Bearer ${token}` } : {}),
      },
      // Send client certificates to the other nodes too.
      credentials: 'include',
      signal: AbortSignal.timeout(REPLY_MS_MAX),
    }).catch(noAnswer)
    if (!reply.ok) throw await refusalOf(url, reply)
    // The timeout can also expire while the body is read.
    return { url: reply.url, body: new Uint8Array(await reply.arrayBuffer().catch(noAnswer)) }
  }
}

function textOf({ body }: Reply): string {
  return new TextDecoder().decode(body)
}

/**
 * Parses an error response. A node refuses API calls in JSON, and other requests in plain text. Anything else
 * comes from a proxy.
 */
async function refusalOf(url: string, reply: Response): Promise<HttpRefusalError> {
  const problem = `${url} answered with status ${reply.status}`
  const fallback = PROXY_STATUSES.includes(reply.status) ? 'unavailable' : `http ${reply.status}`
  if (reply.headers.get('content-type')?.startsWith('text/plain')) {
    const reason = (await reply.text().catch(() => '')).trim().slice(0, REASON_LENGTH_MAX)
    return new HttpRefusalError(reason === '' ? problem : `${problem}: ${reason}`, fallback)
  }
  const { message, code } = (await reply.json().catch(() => ({}))) as { message?: string; code?: string }
  return new HttpRefusalError(message ?? problem, code ?? fallback)
}

/** True if the node rejects the host name that the browser uses. */
function isForbidden(error: unknown): boolean {
  return error instanceof HttpRefusalError && error.code === 'http 403'
}

/** Whether a write that has failed with this error may still have taken effect. */
export function mayHaveBeenDone(error: unknown): boolean {
  return (
    !(error instanceof HttpRefusalError) ||
    /^(unavailable|deadline_exceeded|internal|unknown|http 5)/.test(error.code)
  )
}

export function isUnauthenticated(error: unknown): boolean {
  return error instanceof HttpRefusalError && error.code === 'unauthenticated'
}
