import type { JobLocks } from './job-locks.js'

/**
 * The launcher script (scripts/publishing/launcher) changes some variables, and saves the originals under
 * this prefix.
 */
const SAVED = 'LOCKKEEPER_SAVED_'

/** Returns the environment as it was before the launcher changed it. */
export function environmentOfUser(): NodeJS.ProcessEnv {
  return {
    ...(savedEnvironment() ?? ownEnvironment()),
    // Pass on what `--tls` and `--token-file` have set, for a `lockkeeper` within the job.
    LOCKKEEPER_TLS: process.env.LOCKKEEPER_TLS,
    LOCKKEEPER_AUTH_TOKEN_FILE: process.env.LOCKKEEPER_AUTH_TOKEN_FILE,
  }
}

/** Returns the user's environment, plus `variables` and the variables that describe the lock. */
export function environmentOfJob(held: JobLocks, variables: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  return {
    ...environmentOfUser(),
    ...variables,
    LOCKKEEPER_NAME: held.name,
    LOCKKEEPER_NAMES: held.names.join('\n'),
    LOCKKEEPER_TOKEN: String(held.token),
    LOCKKEEPER_TOKENS: (held.tokens ?? held.names.map(() => held.token)).join('\n'),
    ...(held.permitNumbers && { LOCKKEEPER_PERMIT_NUMBERS: held.permitNumbers.join(' ') }),
  }
}

function savedEnvironment(): NodeJS.ProcessEnv | undefined {
  let base64 = ''
  for (let part = 0; SAVED + part in process.env; part++) base64 += process.env[SAVED + part]
  return base64 === '' ? undefined : parse(Buffer.from(base64, 'base64').toString())
}

function ownEnvironment(): NodeJS.ProcessEnv {
  const { [`${SAVED}NODE_OPTIONS`]: options, ...own } = process.env
  return options === undefined ? own : { ...own, NODE_OPTIONS: options || undefined }
}

function parse(block: string): NodeJS.ProcessEnv {
  return Object.fromEntries(
    block.split('\0').flatMap((entry) => {
      const at = entry.indexOf('=')
      return at > 0 ? [[entry.slice(0, at), entry.slice(at + 1)]] : []
    }),
  )
}
