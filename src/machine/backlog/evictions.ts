import type { Claim } from '../names/queues.js'
import type { Eviction } from '../records/generated.js'

const KINDS = ['steal', 'forceRelease'] as const

/** The names that have been taken by force, and whose holders are not all removed yet. */
export class Evictions {
  /** By kind and name, in the order in which they are continued. */
  readonly #byKey = new Map<string, Eviction>()
  /** The greatest `upTo` of each name. */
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

  /** The holders of the name have lost it up to this token; 0: none has. */
  upTo(name: string): number {
    return this.#upTo.get(name) ?? 0
  }

  /** Whether the claim is lost by one of them. Members and waiters are not evicted. */
  covers(claim: Claim): boolean {
    return this.#nameLostBy(claim) !== undefined
  }

  /** The eviction by which this claim is lost. */
  of(claim: Claim): Eviction | undefined {
    const name = this.#nameLostBy(claim)
    return name === undefined ? undefined : this.#on(name).find(({ upTo }) => claim.token! <= upTo)
  }

  #nameLostBy({ token, mode, names }: Claim): string | undefined {
    if (this.size === 0 || token === undefined || mode.kind === 'member') return undefined
    return names.find((name) => token <= this.upTo(name))
  }

  /** If the name has an eviction of this kind, that keeps its place, its session and its note. */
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
