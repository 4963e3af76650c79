import { toNodeInfo } from '../../client/reading/info.js'
import type { AdminNode } from '../../gateway/admin/admin-nodes.js'
import type { Report } from '../printing/cluster.js'
import { CALLS, type PageCall } from './calls.js'

const SERVICE_PATH = '/lockkeeper.v1.Lockkeeper/'
const REPLY_MS_MAX = 3_000
/** The node that the page comes from. A reverse proxy may serve it below a path. */
const OWN_URL = new URL('.', location.href).href.slice(0, -1)
/** One proxy may serve several clusters, and none must get the token of another. */
const TOKEN_KEY = `lockkeeper-token ${OWN_URL}`
/** With these, a proxy says that it does not reach the node. */
const PROXY_STATUSES = [502, 503, 504]
const REASON_LENGTH_MAX = 300

interface Reply {
  readonly url: string
  readonly body: Uint8Array
}

/** A node has refused a request. */
class HttpRefusalError extends Error {
  override readonly name = 'HttpRefusalError'

  constructor(
    message: string,
    /** The code is one of the Connect protocol, such as `unauthenticated`, or else the status, such as `http 403`. */
    readonly code: string,
  ) {
    super(message)
  }
}

/**
 * The nodes, as the browser reaches them: first the one that the page comes from, and the others when it does not answer. So the
 * page outlives its own node.
 */
export class Nodes {
  #urls: readonly string[] = [OWN_URL]
  /** The node that replied last. */
  #current = OWN_URL
  #isListed = false

  /** Sent along with each request from now on, until the browser window is closed. */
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

  /** The metrics of one node, and where they came from. */
  async metrics(): Promise<{ url: string; text: string }> {
    const reply = await this.#ask('/metrics')
    return { url: reply.url, text: textOf(reply) }
  }

  /** What each node says of itself. Rejects if the user has to sign in, or a node refuses this page. */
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

  /** A refusal that another node might not repeat leads to the next node. */
  async #ask(path: string, body?: Uint8Array): Promise<Reply> {
    const rest = this.#urls.filter((url) => url !== this.#current)
    let problem: unknown
    for (const url of [this.#current, ...rest])
      try {
        const reply = await this.#fetch(url, path, body)
        this.#current = url
        return reply
      } catch (error) {
        // A node that has no leader says more than one that does not answer.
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
      // Certificates of clients.
      credentials: 'include',
      signal: AbortSignal.timeout(REPLY_MS_MAX),
    }).catch(noAnswer)
    if (!reply.ok) throw await refusalOf(url, reply)
    // The time limit also covers the body.
    return { url: reply.url, body: new Uint8Array(await reply.arrayBuffer().catch(noAnswer)) }
  }
}

function textOf({ body }: Reply): string {
  return new TextDecoder().decode(body)
}

/** A node refuses a call in JSON, and a request that it does not take for a call in plain text. Anything else is from a proxy. */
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

/** Whether the node does not accept the host name under which the browser knows it. */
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

/** Whether the user has to sign in. */
export function isUnauthenticated(error: unknown): boolean {
  return error instanceof HttpRefusalError && error.code === 'unauthenticated'
}
