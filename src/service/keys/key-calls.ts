import { UNSUPPORTED } from '../../machine/commands/refusals.js'
import { RefusalError } from '../../protocol/refusal.js'

function refuse(): Promise<never> {
  return Promise.reject(RefusalError.of(UNSUPPORTED))
}

/** The calls of adapters need feature level 3, which no cluster of this version reaches. */
export class KeyCalls {
  readonly readKeys = refuse
  readonly swap = refuse
  readonly watchKeys = refuse
  readonly grantLease = refuse
  readonly renewLease = refuse
  readonly getLease = refuse
  readonly revokeLease = refuse
}
