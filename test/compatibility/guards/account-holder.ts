import { serve } from '../../../src/cli/local-cluster/remote-process.js'
import { connect } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { type AccountKind, openAccount } from './accounts.js'
import { PausePoint } from './pause-point.js'

/** A process that reads a balance under a lock, and writes it when it is asked to. It is frozen in between. */

const pause = new PausePoint()
let outcome: Promise<number>

const methods = {
  async read(address: string, kind: AccountKind, url: string): Promise<void> {
    const { withdraw } = await openAccount(kind, url)
    // A slow machine can lose so short a session before the lock is granted.
    const { names, token } = await eventually('the lock is granted', 60_000, () =>
      connect(address, { ttlMs: 1_000 })
        .then((keeper) => keeper.lock('account'))
        .catch(() => undefined),
    )
    // Without assertHeld(), as if it were frozen right after that: only the resource can stop the write.
    outcome = withdraw({ names, token }, 10, pause.wait)
    await Promise.race([pause.reached, outcome])
  },

  write(): Promise<string> {
    pause.resume()
    return outcome.then(() => 'written', String)
  },
}
export type AccountHolderMethods = typeof methods

serve(methods)
