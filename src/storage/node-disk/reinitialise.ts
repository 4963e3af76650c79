import { type Identity, openLog } from '../log/index.js'
import { contactsIn, IdentityFile } from './identity-file.js'
import { replaceNodeDisk } from './replace.js'

/**
 * Replaces the disk in `directory` by the empty one of another incarnation of the node. Of its identity facts, only the
 * contacts stay. Rejects as `replaceNodeDisk`.
 */
export async function reinitialiseNodeDisk(directory: string, identity: Identity): Promise<void> {
  const contacts = await contactsIn(directory)
  await replaceNodeDisk(directory, async (unfinished) => {
    const opened = await openLog(unfinished, identity)
    await opened.log.close()
    const file = await IdentityFile.open(unfinished, opened.identity.disk)
    await file.save({ ...file.facts, contacts })
  })
}
