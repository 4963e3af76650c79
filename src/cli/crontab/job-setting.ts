import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { SHELL } from '../jobs/hooks.js'
import type { CrontabJob } from './crontab.js'

export interface JobSetting {
  readonly shell: string
  readonly directory: string
  /** Overrides for the service's environment. */
  readonly variables: NodeJS.ProcessEnv
}

/** As under cron, a job runs in `HOME`, and the user's login shell is ignored. */
export function settingOf({ variables }: CrontabJob): JobSetting {
  const [shell, directory] = [variables.SHELL || SHELL, variables.HOME || homedir()]
  const own = { SHELL: shell, HOME: directory, PWD: undefined }
  return { shell, directory, variables: { ...credentialPaths(), ...variables, ...own } }
}

/**
 * Makes the service's credential paths absolute, because a `lockkeeper` within a job runs in another
 * directory.
 */
function credentialPaths(): NodeJS.ProcessEnv {
  const { LOCKKEEPER_TLS: tls, LOCKKEEPER_AUTH_TOKEN_FILE: tokenFile } = process.env
  return { LOCKKEEPER_TLS: tls && resolve(tls), LOCKKEEPER_AUTH_TOKEN_FILE: tokenFile && resolve(tokenFile) }
}
