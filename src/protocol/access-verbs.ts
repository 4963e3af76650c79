import { AccessVerb } from './lockkeeper/v1/lockkeeper.js'

export const ACCESS_VERBS = {
  acquire: AccessVerb.ACQUIRE,
  read: AccessVerb.READ,
  watch: AccessVerb.WATCH,
  'release-others': AccessVerb.RELEASE_OTHERS,
  force: AccessVerb.FORCE,
  admin: AccessVerb.ADMIN,
  backup: AccessVerb.BACKUP,
  members: AccessVerb.MEMBERS,
} as const

export type VerbName = keyof typeof ACCESS_VERBS
export const VERB_NAMES = Object.keys(ACCESS_VERBS) as VerbName[]

export function nameOfVerb(verb: AccessVerb): VerbName | undefined {
  return VERB_NAMES.find((name) => ACCESS_VERBS[name] === verb)
}
