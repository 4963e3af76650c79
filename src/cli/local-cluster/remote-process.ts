import { type ChildProcess, fork } from 'node:child_process'
import { messageOf } from '../../platform/error-message.js'
import { reaper } from './reaper.js'

/** The methods of a remote process. Arguments and results are sent as JSON. */
type Methods<M> = { readonly [K in keyof M]: (...args: never[]) => unknown }

interface MethodCall {
  readonly number: number
  readonly method: string
  readonly args: readonly unknown[]
}

type MethodReply =
  { readonly number: number; readonly result: unknown } | { readonly number: number; readonly error: string }

interface PendingCall {
  readonly resolve: (result: never) => void
  readonly reject: (error: Error) => void
}

/**
 * A child process whose methods can be called remotely, and that can be frozen. It shares this process's
 * stderr.
 */
export class RemoteProcess<M extends Methods<M>> implements AsyncDisposable {
  readonly name: string
  readonly #child: ChildProcess
  readonly #ended: Promise<void>
  readonly #pending = new Map<number, PendingCall>()
  #calls = 0
  #hasEnded = false

  /** Starts `module`, which must call `serve`. */
  constructor(name: string, module: URL, args: readonly string[]) {
    this.name = name
    // Detach the child from Ctrl-C. If this process is killed, the reaper ends the child, even a frozen one.
    this.#child = fork(module, args, { detached: true })
    reaper.watch(this.#child)
    const kill = (): void => void this.#child.kill('SIGKILL')
    process.once('exit', kill)
    this.#child.on('message', (reply: MethodReply) => this.#settle(reply))
    this.#ended = new Promise((resolve) => {
      this.#child.once('exit', (code, signal) => {
        process.off('exit', kill)
        this.#rejectAll(`its process ended (${signal ?? `exit code ${code}`})`)
        resolve()
      })
    })
    // A message could not be sent, because the process has ended or is about to.
    this.#child.on('error', (error) => this.#rejectAll(error.message))
  }

  get pid(): number {
    return this.#child.pid!
  }

  /**
   * Rejects if the method fails, or if the process ends first. A frozen process runs the method once it is
   * resumed.
   */
  call<K extends keyof M & string>(method: K, ...args: Parameters<M[K]>): Promise<Awaited<ReturnType<M[K]>>> {
    const number = ++this.#calls
    const reply = new Promise<Awaited<ReturnType<M[K]>>>((resolve, reject) => {
      if (this.#hasEnded) return reject(new Error(`${this.name}: its process has ended`))
      this.#pending.set(number, { resolve, reject })
      this.#child.send({ number, method, args } satisfies MethodCall)
    })
    // Callers may await the reply much later, so avoid an unhandled rejection.
    reply.catch(() => undefined)
    return reply
  }

  freeze(): void {
    this.#child.kill('SIGSTOP')
  }

  resume(): void {
    this.#child.kill('SIGCONT')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#ended
  }

  #settle(reply: MethodReply): void {
    const pending = this.#pending.get(reply.number)
    this.#pending.delete(reply.number)
    if ('result' in reply) pending?.resolve(reply.result as never)
    else pending?.reject(new Error(`${this.name}: ${reply.error}`))
  }

  #rejectAll(reason: string): void {
    this.#hasEnded = true
    for (const { reject } of this.#pending.values()) reject(new Error(`${this.name}: ${reason}`))
    this.#pending.clear()
  }
}

/** Call this in the child process. It answers method calls until the parent disconnects. */
export function serve<M extends Methods<M>>(methods: M): void {
  const byName = new Map<string, (...args: never[]) => unknown>(Object.entries(methods))
  process.on('message', async ({ number, method, args }: MethodCall) => {
    let reply: MethodReply
    try {
      reply = { number, result: (await byName.get(method)!(...(args as never[]))) ?? null }
    } catch (error) {
      reply = { number, error: messageOf(error) }
    }
    process.send?.(reply)
  })
  process.on('disconnect', () => process.exit())
}
