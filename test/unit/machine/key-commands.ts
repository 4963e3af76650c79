import type { Command, GrantLease, KeyStep, Principal, Swap } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'

/** Short ways to write the commands of adapters. As in `commands.ts`, session n has the key 100 + n. */
export function openAdapter(key: number, principal: Principal = DEFAULT_PRINCIPAL): Command {
  return { op: 'openAdapter', key, label: '', principal }
}

/** A comparison with the raw key of `door`, unless `rest` says otherwise. */
export function compare(seen: number, rest: Partial<KeyStep> = {}): KeyStep {
  const nothing = { value: undefined, isBinary: false, lease: '', ttlMs: undefined }
  return { name: 'door', key: '', seen, action: 'compare', ...nothing, ...rest }
}

export function remove(seen: number, rest: Partial<KeyStep> = {}): KeyStep {
  return compare(seen, { action: 'remove', ...rest })
}

export function put(seen: number, rest: Partial<KeyStep> = {}): KeyStep {
  return compare(seen, { action: 'put', value: 'v', ...rest })
}

export function swap(session: number, seq: number, ...steps: KeyStep[]): Swap {
  return {
    op: 'swap',
    session,
    key: 100 + session,
    slot: 0,
    seq,
    steps,
    label: 'adapter',
    notAfter: undefined,
  }
}

export function grantLease(session: number, seq: number, lease: string, ttlMs = 5_000): GrantLease {
  return {
    op: 'grantLease',
    session,
    key: 100 + session,
    slot: 0,
    seq,
    lease,
    ttlMs,
    label: '',
    notAfter: undefined,
  }
}
