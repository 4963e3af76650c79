/** The part of the naive model that takes whichever names are free. */

import type { AcquireAny } from '../../../src/machine/commands/command.js'
import { acquire, options } from './commands.js'
import { TwinKeys } from './twin-keys.js'
import type { TwinClaim } from './twin-names.js'

export class TwinAny extends TwinKeys {
  acquireAny({ session, names, count, label, owner, lockDelayMs, minHoldMs }: AcquireAny): string {
    this.clearNames(names)
    this.grantOwn()
    const free = names.filter(
      (name) => [...this.holders(name), ...this.waiters(name), ...this.obstacles(name)].length === 0,
    )
    const examined = free.length < count ? names : names.slice(0, names.indexOf(free[count - 1]!))
    if (examined.some((name) => this.hasLeftoverFirst(name))) return 'BUSY'
    const each = { label, options: options({ owner, lockDelayMs, minHoldMs }) }
    const grants = free.slice(0, count).map((name) => {
      const claim = this.enter(session, acquire(session, { ...each, names: [name] }))
      this.hold(claim)
      this.granted(claim, 0)
      return `${names.indexOf(name)}/${claim.token}`
    })
    return `grantedAny ${grants.join()}`
  }

  override leave(claim: TwinClaim, reason: string, cooldownMs?: number): void {
    super.leave(claim, reason, cooldownMs)
    if (this.level < 5) return
    for (const known of this.answers) {
      const tokens = known.answer.startsWith('grantedAny') ? tokensIn(known.answer) : []
      if (
        tokens.length <= 3 ||
        !tokens.includes(claim.token) ||
        this.claims.some(({ token }) => tokens.includes(token))
      )
        continue
      this.saw('grants forgotten')
      known.answer = 'NOT_HELD'
    }
  }

  cancelAny(answer: string): void {
    for (const token of tokensIn(answer)) {
      const held = () => this.claims.find((claim) => claim.token === token)
      this.removeIfEnded(held())
      const claim = held()
      if (claim === undefined) continue
      this.saw('cancelled one of several')
      if (claim.holds > 1) claim.holds--
      else this.leave(claim, 'cancelled')
    }
  }
}

function tokensIn(answer: string): number[] {
  return (answer.match(/(?<=\/)\d+/g) ?? []).map(Number)
}
