import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { shell } from '../clients/tools.js'
import type { RecordedHold } from './workers.js'

/** Saves the history in `folder`. Rejects unless Porcupine accepts it in time; its picture is then in that folder too. */
export async function judge(holds: readonly RecordedHold[], folder: string, timeout = '4m'): Promise<string> {
  writeFileSync(join(folder, 'history.json'), JSON.stringify(holds))
  const script = `go run . "$folder/history.json" "$folder/picture.html" ${timeout}`
  return (await shell(script, { folder: resolve(folder) }, 'test/chaos/judge')).trim()
}
