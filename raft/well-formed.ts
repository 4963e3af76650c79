import { isValidConfiguration } from './membership.js'
import type { AppendEntries, Message } from './message.js'
import { type Configuration, type Entry, TERM_MAX } from './types.js'

/**
 * Validates a peer's message without regard to this node's state, so that a malformed message can't stop the
 * node.
 */
export function isWellFormed(message: Message): boolean {
  if (!isCount(message?.term) || message.term === 0 || message.term > TERM_MAX) return false
  switch (message.kind) {
    case 'request_vote':
      return (
        isFlag(message.preVote) &&
        isFlag(message.transfer) &&
        isCount(message.lastIndex) &&
        isCount(message.lastTerm) &&
        message.lastTerm < message.term
      )
    case 'request_vote_response':
      return isFlag(message.preVote) && isFlag(message.granted)
    case 'append_entries':
      return isCount(message.commit) && isCount(message.round) && isContiguous(message)
    case 'append_entries_response':
      return (
        isFlag(message.accepted) &&
        isCount(message.index) &&
        isCount(message.hintIndex) &&
        isCount(message.hintTerm) &&
        isCount(message.round)
      )
    case 'commit':
      return isCount(message.commit)
    case 'read_index':
      return isCount(message.id)
    case 'read_index_response':
      return isCount(message.id) && isCount(message.index)
    case 'timeout_now':
      return true
    default:
      return false
  }
}

/**
 * True if the entries follow `prevIndex` without a gap, and their terms never decrease or exceed the leader's
 * term.
 */
function isContiguous({ prevIndex, prevTerm, entries, term }: AppendEntries): boolean {
  if (!isCount(prevIndex) || !isCount(prevTerm) || !Array.isArray(entries)) return false
  let index = prevIndex
  let entryTerm = prevTerm
  for (const entry of entries as readonly Entry[]) {
    index++
    if (entry?.index !== index || !isCount(entry.term) || entry.term < entryTerm) return false
    if (!(entry.payload instanceof Uint8Array) || !isConfiguration(entry.config)) return false
    entryTerm = entry.term
  }
  return entryTerm <= term
}

function isConfiguration(config: Configuration | undefined): boolean {
  return (
    config === undefined || (typeof config === 'object' && config !== null && isValidConfiguration(config))
  )
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

function isFlag(value: unknown): boolean {
  return typeof value === 'boolean'
}
