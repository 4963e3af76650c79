import { type Identity, openLog } from '../log/index.js'
import { contactsIn, IdentityFile } from './identity-file.js'
import { replaceNodeDisk } from './replace.js'

/**
 * Replaces the disk in `directory` with an empty disk for a new incarnation of the node. The identity file
 * keeps only its contacts. Rejects like `replaceNodeDisk`.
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
