import { homedir } from 'node:os'
import { SHELL } from '../jobs/hooks.js'
import type { CrontabJob } from './crontab.js'

export interface JobSetting {
  readonly shell: string
  readonly directory: string
  /** These replace variables of the service. */
  readonly variables: NodeJS.ProcessEnv
}

/** As under cron, a job runs in `HOME`, and the login shell of the user does not count. */
export function settingOf({ variables }: CrontabJob): JobSetting {
  const [shell, directory] = [variables.SHELL || SHELL, variables.HOME || homedir()]
  return { shell, directory, variables: { ...variables, SHELL: shell, HOME: directory, PWD: undefined } }
}
