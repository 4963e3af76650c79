/** What an operator can ask of a running node. */

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** Of a CPU profile. */
export const PROFILE_MS_MAX = 60_000
