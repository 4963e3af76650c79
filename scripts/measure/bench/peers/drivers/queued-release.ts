import { connectAlone } from '../../own-connection.js'
import { ADDRESSES, drive, TTL_MS } from './drive.js'

const nothing = async (): Promise<void> => undefined

await drive({
  connect: () => connectAlone(ADDRESSES, TTL_MS),
  acquire: (keeper, name) => keeper.withLock(name, { waitForRelease: false }, () => nothing),
  close: (keeper) => keeper.close(),
})
