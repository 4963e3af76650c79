import { drive } from './drive.js'
import { lockkeeperClient } from './lockkeeper-client.js'

await drive(lockkeeperClient())
