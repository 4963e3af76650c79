import type { Command } from 'commander'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { changePolicy } from '../policy.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { policyText } from '../printing/policy.js'
import { print, printError, printJson } from '../printing/print.js'
import { withReaders } from '../reader.js'
import { ruleWarnings } from '../rules.js'

const HELP = `
Examples:
  lockkeeper auth
  lockkeeper auth enable

While access control is enabled, a client may only do what one of its roles
allows. The role "admin" allows everything; the first client that "lockkeeper
certs init" makes has it. A new cluster with TLS begins with access control,
and with the roles "client", "metrics" and "backup".

${exitCodesOfConnecting({ 0: 'printed' })}`

export function addAuth(program: Command): void {
  const auth = program
    .command('auth')
    .summary('show, enable and disable access control')
    .description('Shows the access policy: roles, users and tokens.')
    .addOption(jsonOption())
    .addOption(connectOption())
    .enablePositionalOptions()
    .addHelpText('after', HELP)
    .action(async ({ json = false }: JsonFlag, self: Command) => {
      const { policy } = await withReaders(addressesOf(self), ({ reader }) => reader.policy())
      if (json) printJson(policy)
      else print(policyText(policy!))
      for (const { name, rules } of policy!.roles)
        for (const warning of ruleWarnings(name, rules)) printError(warning)
    })
  addSwitch(auth, 'enable', true, 'Enables access control: clients may do what their roles allow.')
  addSwitch(auth, 'disable', false, 'Disables access control: every client may do everything.')
}

function addSwitch(auth: Command, name: string, enabled: boolean, description: string): void {
  const help = `
Examples:
  lockkeeper auth ${name}

${exitCodesOfConnecting({ 0: `${name}d` })}`
  auth
    .command(name)
    .summary(`${name} access control`)
    .description(description)
    .addOption(connectOption())
    .addHelpText('after', help)
    .action(async (_: object, self: Command) => {
      await changePolicy(self, () => ({ enabled }))
      print(`Access control is ${name}d.`)
    })
}
