import type { Command } from 'commander'
import { connectOption } from '../options.js'
import { repeated, validLabel } from '../parsers.js'
import { changePolicy, withOne, withoutOne } from '../policy.js'
import { exitCodes, exitCodesOfConnecting } from '../printing/help.js'
import { printError, printEscaped } from '../printing/print.js'
import { nameWarnings } from '../rules.js'

const HELP = `
Examples:
  lockkeeper user set billing --role payments
  lockkeeper user remove billing

A user is the name in a certificate or a token. "lockkeeper auth" shows all
users that have roles of their own.

${exitCodes({})}`

const SET_HELP = `
Examples:
  lockkeeper user set billing --role payments --role viewer

A certificate or a token can give its owner more roles.

${exitCodesOfConnecting({ 0: 'the user has these roles' })}`

const REMOVE_HELP = `
Examples:
  lockkeeper user remove billing

${exitCodesOfConnecting({ 0: 'the user has no roles of its own', 64: 'there are tokens of the user' })}`

export function addUser(program: Command): void {
  const user = program
    .command('user')
    .summary('give roles to clients')
    .description('Gives roles to clients.')
    .enablePositionalOptions()
    .addHelpText('after', HELP)
  user
    .command('set')
    .summary('give roles to a user, in place of those it has')
    .description('Gives roles to a user, in place of those that it has.')
    .argument('<user>', 'name in the certificate or the token', validLabel)
    .requiredOption('--role <role>', 'a role; repeatable', repeated(validLabel))
    .addOption(connectOption())
    .addHelpText('after', SET_HELP)
    .action(async (name: string, { role: roles }: { role: string[] }, self: Command) => {
      await changePolicy(self, ({ users }) => ({ users: withOne(users, { name, roles }) }))
      printEscaped(`User "${name}" has ${roles.length === 1 ? 'the role' : 'the roles'} ${roles.join(', ')}.`)
      for (const warning of nameWarnings('user', name)) printError(warning)
    })
  user
    .command('remove')
    .summary('take its roles from a user')
    .description('Takes its roles from a user. Those in its certificate or its token stay.')
    .argument('<user>', 'name in the certificate or the token')
    .addOption(connectOption())
    .addHelpText('after', REMOVE_HELP)
    .action(async (name: string, _: object, self: Command) => {
      await changePolicy(self, ({ users }) => ({ users: withoutOne(users, name, 'user') }))
      printEscaped(`User "${name}" has no roles of its own any more.`)
    })
}
