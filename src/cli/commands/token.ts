import { createHash, randomBytes } from 'node:crypto'
import type { Command } from 'commander'
import { tokenId } from '../../machine/commands/policy.js'
import { CliError, EXIT } from '../exit-codes.js'
import { connectOption } from '../options.js'
import { changePolicy } from '../policy.js'
import { exitCodes, exitCodesOfConnecting } from '../printing/help.js'
import { print } from '../printing/print.js'
import { printable } from '../printing/table.js'

const SECRET_BYTES = 32

const HELP = `
Examples:
  lockkeeper token create billing > billing.token
  lockkeeper token revoke 3f2a91c07b55

"lockkeeper auth" shows the tokens, without their secrets.

${exitCodes({})}`

const CREATE_HELP = `
Examples:
  lockkeeper token create billing > billing.token
  LOCKKEEPER_AUTH_TOKEN_FILE=billing.token lockkeeper locks

The cluster keeps only a hash of the token: it can't be printed again.

${exitCodesOfConnecting({ 0: 'created, and printed', 64: 'the user has no roles: see "lockkeeper user"' })}`

const REVOKE_HELP = `
Examples:
  lockkeeper token revoke 3f2a91c07b55

${exitCodesOfConnecting({ 0: 'nobody can use the token any more', 64: 'there is no such token' })}`

export function addToken(program: Command): void {
  const token = program
    .command('token')
    .summary('create and revoke tokens of clients')
    .description('Creates and revokes tokens, with which clients show who they are.')
    .enablePositionalOptions()
    .addHelpText('after', HELP)
  token
    .command('create')
    .summary('create a token for a user')
    .description('Creates a token for a user, and prints it.')
    .argument('<user>', 'name of the user, as in "lockkeeper user set"')
    .addOption(connectOption())
    .addHelpText('after', CREATE_HELP)
    .action(async (user: string, _: object, self: Command) => {
      const secret = randomBytes(SECRET_BYTES).toString('base64url')
      const hash = createHash('sha256').update(secret).digest('hex')
      await changePolicy(self, ({ tokens }) => ({ tokens: [...tokens, { hash, user }] }))
      print(secret)
      process.stderr.write(
        `This is token ${tokenId(hash)} of ${printable(user)}, for "lockkeeper token revoke".\n`,
      )
    })
  token
    .command('revoke')
    .summary('revoke a token')
    .description('Revokes a token. Clients that use it are disconnected.')
    .argument('<token>', 'the name of the token in "lockkeeper auth"')
    .addOption(connectOption())
    .addHelpText('after', REVOKE_HELP)
    .action(async (id: string, _: object, self: Command) => {
      await changePolicy(self, ({ tokens }) => {
        const others = tokens.filter(({ hash }) => tokenId(hash) !== id)
        if (others.length === tokens.length)
          throw new CliError(EXIT.usage, `there is no token "${id}"; see "lockkeeper auth"`)
        return { tokens: others }
      })
      print(`The token "${id}" is revoked.`)
    })
}
