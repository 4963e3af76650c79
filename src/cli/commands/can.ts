import { type Command, InvalidArgumentError } from 'commander'
import { type AccessVerb, parseVerb, ruleText, VERB_NAMES } from '../../client/reading/policy.js'
import { EXIT } from '../exit-codes.js'
import { addressesOf, connectOption } from '../options.js'
import { repeated, validLabel } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printError, printEscaped } from '../printing/print.js'
import { withReaders } from '../reader.js'
import { nameWarnings, oneRole } from '../rules.js'

const HELP = `
Examples:
  lockkeeper can billing acquire orders/42
  lockkeeper can billing backup

Verbs are those of "lockkeeper role set".

${exitCodesOfConnecting({ 0: 'yes', [EXIT.noPermission]: 'no; or you may not ask' })}`

export function addCan(program: Command): void {
  program
    .command('can')
    .summary('check what a user may do, and why')
    .description('Checks whether a user may do something, and prints the rule that decides.')
    .argument('<user>', 'name in the certificate or the token')
    .argument('<verb>', 'what it wants to do', verbOf)
    .argument('[name]', 'name of the lock, if it is about one')
    .option(
      '--role <role>',
      'a role in its certificate or its token; repeatable',
      repeated((text) => validLabel(oneRole(text))),
    )
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(
      async (
        user: string,
        verb: AccessVerb,
        resource = '',
        { role: roles = [] }: { readonly role?: string[] },
        self: Command,
      ) => {
        const request = { user, roles, verb, resource }
        const { allowed, role, rule, enabled } = await withReaders(addressesOf(self), ({ reader }) =>
          reader.access(request),
        )
        const unknown = roles.length > 0 ? '' : '; add --role for those in its certificate or token'
        const why =
          rule === undefined ? `no rule allows it${unknown}` : `role "${role}" has "${ruleText(rule)}"`
        printEscaped(`${allowed ? 'Yes' : 'No'}: ${why}.`)
        for (const warning of nameWarnings('user', user)) printError(warning)
        if (!allowed && !enabled)
          printError('warning: access control is disabled, so it is allowed until "lockkeeper auth enable"')
        if (!allowed) process.exitCode = EXIT.noPermission
      },
    )
}

function verbOf(text: string): AccessVerb {
  const verb = parseVerb(text.trim().toLowerCase())
  if (verb !== undefined) return verb
  throw new InvalidArgumentError(`Verbs are ${VERB_NAMES.join(', ')}.`)
}
