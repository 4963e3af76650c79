import { NOBODY, type NodeId } from '../../../raft/index.js'
import type { RegisterDisk } from '../../machine/commands/command.js'
import type { Proposals } from '../../replica/proposals/proposals.js'
import type { Replica } from '../../replica/replica.js'
import type { Directory } from './directory.js'

export interface DiskRegistrationParts {
  readonly self: NodeId
  readonly disk: number
  readonly replica: Replica
  readonly proposals: Proposals
  readonly directory: Directory
}

/** Registers the disk of this node in the log, once, so that it is never mistaken for another (fault 17). */
export class DiskRegistration {
  readonly #parts: DiskRegistrationParts
  #isSubmitted = false

  constructor(parts: DiskRegistrationParts) {
    this.#parts = parts
  }

  onNews(): void {
    const { self, disk, replica, proposals, directory } = this.#parts
    const { machine, status } = replica
    const command: RegisterDisk = { op: 'registerDisk', node: self, disk }
    const isUpToDate = status.leader !== NOBODY && replica.hasAppliedTerm
    const isPossible = isUpToDate && directory.isMember
    if (machine.disks.all.has(self) || !isPossible || this.#isSubmitted) return
    const onReply = (): void => {
      this.#isSubmitted = false
    }
    this.#isSubmitted = true
    proposals.submitAlone(command, { onReply, isGone: false })
  }
}
