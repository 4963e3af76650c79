import { Claims } from '../../../src/machine/claims/claims.js'
import { limitReached } from '../../../src/machine/commands/refusals.js'

/**
 * Loaded before a node (`node --import`), makes its machine refuse what its peers grant: every claim on the name
 * in REFUSED_NAME. This is a bug that only one node has, as with a bad memory chip or another build of the program.
 */
const { checkRoom } = Claims.prototype
Claims.prototype.checkRoom = function (acquire) {
  if (acquire.names.includes(process.env.REFUSED_NAME ?? '')) return limitReached('claims of this name', 0)
  return checkRoom.call(this, acquire)
}
