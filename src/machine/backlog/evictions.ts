import type { Claim } from '../names/queues.js'
import type { Eviction } from '../records/generated.js'

const KINDS = ['steal', 'forceRelease'] as const

/** The evictions in progress: names that were taken by force, and whose holders are not all removed yet. */
export class Evictions {
  /** The evictions by kind and name, in the order in which they will be continued. */
  readonly #byKey = new Map<string, Eviction>()
  readonly #upTo = new Map<string, number>()

  get size(): number {
    return this.#byKey.size
  }

  get all(): readonly Eviction[] {
    return [...this.#byKey.values()]
  }

  get first(): Eviction | undefined {
    return this.#byKey.values().next().value
  }

  get(kind: Eviction['kind'], name: string): Eviction | undefined {
    return this.#byKey.get(keyOf(kind, name))
  }

  /** Returns the greatest token whose holder is evicted from the name, or 0 if the name has no eviction. */
  upTo(name: string): number {
    return this.#upTo.get(name) ?? 0
  }

  /** True if an eviction in progress has ended the claim. Waiters and group members are never covered. */
  covers(claim: Claim): boolean {
    return this.#nameLostBy(claim) !== undefined
  }

  of(claim: Claim): Eviction | undefined {
    const name = this.#nameLostBy(claim)
    return name === undefined ? undefined : this.#on(name).find(({ upTo }) => claim.token! <= upTo)
  }

  #nameLostBy({ token, mode, names }: Claim): string | undefined {
    if (this.size === 0 || token === undefined || mode.kind === 'member') return undefined
    return names.find((name) => token <= this.upTo(name))
  }

  /** If the name already has an eviction of this kind, only its `upTo` is updated. */
  add(eviction: Eviction): void {
    const { kind, name, upTo } = eviction
    this.#byKey.set(keyOf(kind, name), { ...eviction, ...this.get(kind, name), upTo })
    this.#upTo.set(name, Math.max(upTo, this.upTo(name)))
  }

  delete({ kind, name }: Eviction): void {
    this.#byKey.delete(keyOf(kind, name))
    const [other] = this.#on(name)
    if (other === undefined) this.#upTo.delete(name)
    else this.#upTo.set(name, other.upTo)
  }

  #on(name: string): Eviction[] {
    return KINDS.flatMap((kind) => this.get(kind, name) ?? [])
  }
}

function keyOf(kind: Eviction['kind'], name: string): string {
  return `${kind} ${name}`
}
