import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** A crontab in a temporary folder, which is also the `HOME` of its jobs. */
export class CrontabFolder implements Disposable {
  readonly home = realpathSync(mkdtempSync(join(tmpdir(), 'lockkeeper-crontab-')))
  readonly file = join(this.home, 'jobs.crontab')

  constructor(text: string | Buffer) {
    writeFileSync(this.file, text)
  }

  touch(name: string): void {
    writeFileSync(join(this.home, name), '')
  }

  [Symbol.dispose](): void {
    rmSync(this.home, { recursive: true, force: true })
  }
}
