/** The part of the naive model that keeps revocations. */
import type { RevokeCertificates } from '../../../src/machine/commands/command.js'
import { isAllowed } from './twin-access.js'
import { TwinAny } from './twin-any.js'

export class TwinRevocations extends TwinAny {
  revoked: string[] = []
  revokedRevision = 0

  revoke({ selector, undo, shown, ifRevision, by }: RevokeCertificates): string {
    if (this.level < 5) return 'UNSUPPORTED'
    const mayAsk = isAllowed(this.policy, by, selector.startsWith('node:') ? 'members' : 'admin', '')
    if (!mayAsk || shown.some((each) => this.revoked.includes(each))) return 'PERMISSION_DENIED'
    if (!undo && shown.includes(selector)) return 'INVALID'
    if (this.revoked.includes(selector) !== undo) return 'accepted'
    if (ifRevision !== this.revokedRevision) return 'BUSY'
    this.revoked = undo ? this.revoked.filter((each) => each !== selector) : [...this.revoked, selector]
    this.revokedRevision++
    return 'accepted'
  }
}
