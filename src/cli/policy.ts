import type { Command } from 'commander'
import type { AccessPolicy } from '../client/reading/policy.js'
import { CliError, EXIT } from './exit-codes.js'
import { addressesOf } from './options.js'
import { withReaders } from './reader.js'

interface NamedPart {
  readonly name: string
}

/** Updates the cluster's access policy with the fields that `change` returns. */
export async function changePolicy(
  self: Command,
  change: (policy: AccessPolicy) => Partial<AccessPolicy>,
): Promise<void> {
  await withReaders(addressesOf(self), ({ reader }) =>
    reader.changePolicy((policy) => ({ ...policy, ...change(policy) })),
  )
}

/** Returns `items` with `item` added, replacing any item of the same name. */
export function withOne<Item extends NamedPart>(items: readonly Item[], item: Item): Item[] {
  return [...items.filter(({ name }) => name !== item.name), item]
}

/** @throws CliError if no item has this name; `what` is the kind of item, for the message */
export function withoutOne<Item extends NamedPart>(
  items: readonly Item[],
  name: string,
  what: string,
): Item[] {
  if (items.some((item) => item.name === name)) return items.filter((item) => item.name !== name)
  throw new CliError(EXIT.usage, `the policy has no ${what} "${name}"; see "lockkeeper auth"`)
}
