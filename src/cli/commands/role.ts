import { type Command, InvalidArgumentError } from 'commander'
import { type AccessQuota, type AccessRule, parseLimit } from '../../client/reading/policy.js'
import { connectOption } from '../options.js'
import { validLabel } from '../parsers.js'
import { changePolicy, withOne, withoutOne } from '../policy.js'
import { formatCount } from '../printing/count.js'
import { exitCodes, exitCodesOfConnecting } from '../printing/help.js'
import { printError, printEscaped } from '../printing/print.js'
import { nameWarnings, parseRules, prefixNotes, ruleWarnings } from '../rules.js'

const HELP = `
Examples:
  lockkeeper role set payments --allow acquire,read:orders/
  lockkeeper role remove payments

"lockkeeper auth" shows all roles.

${exitCodes({})}`

const SET_HELP = `
Examples:
  lockkeeper role set payments --allow acquire,read:orders/ --deny force
  lockkeeper role set viewer --allow read,watch --limit watches=100

Each rule is a list of verbs, and the beginning of the names that it is about,
if not all. What is denied is not allowed by any other rule or role. Verbs:
  acquire         acquire locks, and change what is held
  read, watch     see names with their holders and waiters
  release-others  ask holders to release
  force           steal, force-release, suspend, resume and forget
  admin           change this policy
  backup          make backups, which have everything in them
  members         change the members and the leader

A rule has one prefix, which is not a pattern: repeat the option for several.
Put a backslash before a comma or an asterisk that is part of the names. The
last three verbs take no prefix.

Limits are sessions, names and waiters, of one user in the whole cluster, and
watches and requests (per second), on one node. A cooldown or a stored result
counts as a name until it ends. "results=16MiB" limits the size of a user's
stored results.

${exitCodesOfConnecting({ 0: 'the role has these rules, and no others' })}`

const REMOVE_HELP = `
Examples:
  lockkeeper role remove payments

${exitCodesOfConnecting({ 0: 'there is no such role any more', 64: 'a user has the role' })}`

interface RuleFlags {
  readonly allow?: readonly AccessRule[]
  readonly deny?: readonly AccessRule[]
  readonly limit?: AccessQuota
}

export function addRole(program: Command): void {
  const role = program
    .command('role')
    .summary('define roles, which allow clients something')
    .description('Defines roles, which allow clients something.')
    .enablePositionalOptions()
    .addHelpText('after', HELP)
  role
    .command('set')
    .summary('define a role, or replace its rules')
    .description('Defines a role, or replaces its rules.')
    .argument('<role>', 'name of the role', validLabel)
    .option('--allow <verbs[:prefix]>', 'what it allows; repeatable', rulesOf(false))
    .option('--deny <verbs[:prefix]>', 'what it denies; repeatable', rulesOf(true))
    .option('--limit <what=number>', 'how much each user may use; repeatable', limit)
    .addOption(connectOption())
    .addHelpText('after', SET_HELP)
    .action(async (name: string, { allow = [], deny = [], limit: quota }: RuleFlags, self: Command) => {
      const rules = [...allow, ...deny]
      await changePolicy(self, ({ roles }) => ({ roles: withOne(roles, { name, rules, quota }) }))
      printEscaped(`The role "${name}" has ${formatCount(rules.length, 'rule')}.`)
      for (const warning of [
        ...nameWarnings('role', name),
        ...ruleWarnings(name, rules),
        ...prefixNotes(rules),
      ])
        printError(warning)
    })
  role
    .command('remove')
    .summary('remove a role')
    .description('Removes a role that no user has.')
    .argument('<role>', 'name of the role')
    .addOption(connectOption())
    .addHelpText('after', REMOVE_HELP)
    .action(async (name: string, _: object, self: Command) => {
      await changePolicy(self, ({ roles }) => ({ roles: withoutOne(roles, name, 'role') }))
      printEscaped(`There is no role "${name}" any more.`)
    })
}

function rulesOf(isDenied: boolean): (text: string, earlier?: readonly AccessRule[]) => AccessRule[] {
  return (text, earlier = []) => [...earlier, ...parseRules(isDenied, text)]
}

function limit(text: string, quota?: AccessQuota): AccessQuota {
  const changed = parseLimit(text, quota)
  if (changed !== undefined && /=0+\s*[a-z]*$/i.test(text))
    printError(`warning: ${text} means no limit; to forbid something, use --deny`)
  if (changed !== undefined) return changed
  throw new InvalidArgumentError(
    'Write sessions=100, or names, waiters, watches or requests, or results=16MiB.',
  )
}
