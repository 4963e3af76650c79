import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type Browser, chromium } from 'playwright-core'

const FOUND = (process.env.PATH ?? '')
  .split(delimiter)
  .flatMap((folder) => ['chromium', 'google-chrome'].map((name) => join(folder, name)))
  .find((path) => existsSync(path))

/** Why tests that need a browser are skipped, or false. */
export const NO_BROWSER = FOUND === undefined && 'needs Chromium'

/** Chromium, which talks to nobody but this machine. Close it. */
export async function startBrowser(): Promise<Browser> {
  return await chromium.launch({
    executablePath: FOUND!,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--disable-background-networking',
      '--disable-component-update',
    ],
  })
}
