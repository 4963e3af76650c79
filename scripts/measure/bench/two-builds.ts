import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import type { LoadOptions, Measured } from './load.js'
import { THIS_CHECKOUT } from './other-build.js'
import { quantile } from './quantile.js'

/** Short, because the speed of a shared machine changes within seconds. */
const SLICE = { warmUpMs: 100, measuredMs: 400 } as const

/** Compares this build with that of another checkout. Both have a cluster, and take turns, so both meet the same noise. */
export async function measureTwoBuilds(
  { workers, warmUpMs, measuredMs, secure = false }: LoadOptions & { readonly secure?: boolean },
  checkout: string,
) {
  await using other = await Build.start(checkout, secure)
  await using own = await Build.start(THIS_CHECKOUT, secure)
  for (const build of [other, own]) await build.run({ workers, warmUpMs: 0, measuredMs: warmUpMs })
  const ratios: number[] = []
  while (ratios.length * SLICE.measuredMs < measuredMs) {
    const speeds = new Map<Build, number>()
    for (const build of ratios.length % 2 === 0 ? [own, other] : [other, own])
      speeds.set(build, await build.run({ workers, ...SLICE }))
    ratios.push(speeds.get(own)! / speeds.get(other)!)
  }
  ratios.sort((a, b) => a - b)
  const [lowerQuartile, medianRatio, upperQuartile] = [0.25, 0.5, 0.75].map(
    (part) => Math.round(100 * quantile(ratios, part)) / 100,
  )
  return { builds: [{ workers, pairs: ratios.length, medianRatio, lowerQuartile, upperQuartile }] }
}

/** A process of `build-load.ts`. */
class Build implements AsyncDisposable {
  readonly #checkout: string
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>

  static async start(checkout: string, isSecure: boolean): Promise<Build> {
    const build = new Build(checkout, isSecure)
    await build.#nextMessage()
    return build
  }

  private constructor(checkout: string, isSecure: boolean) {
    this.#checkout = checkout
    this.#child = fork(new URL('./build-load.js', import.meta.url), [checkout, isSecure ? 'tls' : 'plain'])
    this.#exited = once(this.#child, 'exit')
  }

  /** Resolves with the cycles per second. */
  async run(load: LoadOptions): Promise<number> {
    this.#child.send(load)
    const { cyclesPerSecond, failed } = (await this.#nextMessage()) as Measured
    if (failed > 0) throw new Error(`${failed} cycles have failed with the build of ${this.#checkout}`)
    return cyclesPerSecond
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.connected) this.#child.disconnect()
    await this.#exited
  }

  async #nextMessage(): Promise<unknown> {
    const received = await Promise.race([once(this.#child, 'message'), this.#exited.then(() => undefined)])
    if (received === undefined) throw new Error(`the build of ${this.#checkout} can't be run; see above`)
    return received[0]
  }
}
