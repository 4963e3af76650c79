/** The part of the naive model that knows steals and the requests of operators. */
import type {
  Acquire,
  ForceRelease,
  RequestRelease,
  Resize,
  Resume,
  Suspend,
} from '../../../src/machine/commands/command.js'
import { TwinBacklog } from './twin-backlog.js'
import { NOTHING, type TwinClaim } from './twin-names.js'

export class TwinInterventions extends TwinBacklog {
  rob({ session, names, label }: Acquire): void {
    const note = `stolen by session ${session}${label === '' ? '' : `, ${label}`}`
    for (const name of names) this.evict({ kind: 'steal', name, upTo: this.tokens, session, note })
  }

  ask(claims: readonly TwinClaim[], note: string): string {
    let count = 0
    for (const claim of claims) {
      this.events.push(`session ${claim.session} releaseRequested ${claim.token} '${note}'`)
      count++
      if (--this.budget <= 0) break
    }
    return `done ${count}`
  }

  forceRelease({ session, name, token, note }: ForceRelease): string {
    if (token === 0 && !this.mayEvict([name])) return 'LIMIT'
    const claims = this.concerned(name, token)
    if (token === 0) this.evict({ kind: 'forceRelease', name, upTo: this.tokens, session, note })
    else for (const claim of claims) this.force(claim, { kind: 'forceRelease', name, session, note })
    return claims.length === 0 ? 'NOT_HELD' : `done ${claims.length}`
  }

  requestRelease({ name, token, note }: RequestRelease): string {
    const claims = this.concerned(name, token)
    return claims.length === 0 ? 'NOT_HELD' : this.ask(claims, note)
  }

  suspend({ session, name, forMs, note }: Suspend): string {
    this.keep({ ...NOTHING, kind: 'suspension', name, until: this.at + (forMs ?? Infinity), note })
    this.intervene('suspend', name, 0, session, note)
    return this.ask(this.concerned(name, 0), note === '' ? 'suspended' : `suspended (${note})`)
  }

  resume({ session, name, note }: Resume): string {
    const suspension = this.found(name, 'suspension')
    if (suspension === undefined) return 'NOT_HELD'
    this.saw('resumed')
    this.end(suspension)
    this.intervene('resume', name, 0, session, note)
    return 'done 1'
  }

  resize({ name, capacity }: Resize): string {
    const claims = [...this.holders(name), ...this.waiters(name)]
    const known = this.found(name, 'capacity')
    const isConflict =
      capacity === undefined
        ? known !== undefined && claims.some(({ kind }) => kind === 'permits')
        : claims.some(({ kind }) => kind !== 'permits') || this.found(name, 'storedResult') !== undefined
    if (isConflict) return this.hasLeftoverFirst(name) ? 'BUSY' : 'CONFLICT'
    if (capacity !== undefined) {
      this.keep({ ...NOTHING, kind: 'capacity', name, until: Infinity, permits: capacity })
      for (const claim of claims) claim.of = capacity
      this.stir([name])
    } else if (known !== undefined) this.end(known)
    return 'done 1'
  }

  concerned(name: string, token: number): TwinClaim[] {
    if (token === 0) return this.live(this.holders(name))
    return this.claims.filter((claim) => claim.token === token && claim.names.includes(name))
  }
}
