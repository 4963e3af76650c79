import { loadNodeConfig } from '../../../src/platform/config/config.js'
import { permitFounding } from '../../../src/storage/node-disk/index.js'

/** Writes what `lockkeeper init` writes, without its checks. */
export function initNode(configFile: string, id: number): Promise<void> {
  return permitFounding(loadNodeConfig(configFile, id))
}
