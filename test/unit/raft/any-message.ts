import { type AppendEntries, type Entry, type Message, TERM_MAX } from '../../../raft/index.js'
import { append, entry, votersOnly } from './one-node.js'

/** Appends are chosen more often, because they can do the most harm. */
const KINDS = [
  'request_vote',
  'request_vote_response',
  'append_entries',
  'append_entries',
  'append_entries',
  'append_entries_response',
  'commit',
  'read_index',
  'read_index_response',
  'timeout_now',
] as const
const CONFIGURATIONS = [votersOnly(1, 2), votersOnly(2), votersOnly(1, 2, 3, 4), votersOnly()]

/** Any well-formed message, with values close to the state of the node. */
export function anyMessage(
  random: () => number,
  node: { readonly term: number; readonly lastIndex: number },
): Message {
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!
  const flag = (): boolean => random() < 0.5
  const anyTerm = (): number => {
    const { term } = node
    return pick([term, term, term, term + 1, term - 1, term + 3, 1, 2, TERM_MAX, 2 ** 40])
  }
  const anyIndex = (): number => {
    const { lastIndex } = node
    return Math.max(0, pick([lastIndex, lastIndex, lastIndex - 1, lastIndex + 1, 0, 1, 2, 2 ** 50]))
  }
  const anyRound = (): number => pick([0, 1, 9])
  const anyEntry = (index: number): Entry => {
    const plain = entry(index, anyTerm(), index % 4)
    return random() < 0.1 ? { ...plain, config: pick(CONFIGURATIONS) } : plain
  }
  const anyAppend = (): AppendEntries => {
    const prevIndex = anyIndex()
    const count = Math.floor(random() * 4)
    const entries = Array.from({ length: count }, (_, k) => anyEntry(prevIndex + 1 + k))
    return append(anyTerm(), prevIndex, anyTerm(), entries, anyIndex(), anyRound())
  }
  const kind = pick(KINDS)
  if (kind === 'append_entries') return anyAppend()
  return {
    request_vote: () => {
      const [lastIndex, lastTerm] = [anyIndex(), anyTerm()]
      return { kind, term: anyTerm(), preVote: flag(), transfer: flag(), lastIndex, lastTerm }
    },
    request_vote_response: () => ({ kind, term: anyTerm(), preVote: flag(), granted: flag() }),
    append_entries_response: () => {
      const hint = { hintIndex: anyIndex(), hintTerm: anyTerm() }
      return { kind, term: anyTerm(), accepted: flag(), index: anyIndex(), ...hint, round: anyRound() }
    },
    commit: () => ({ kind, term: anyTerm(), commit: anyIndex() }),
    read_index: () => ({ kind, term: anyTerm(), id: anyIndex() }),
    read_index_response: () => ({ kind, term: anyTerm(), id: anyIndex(), index: anyIndex() }),
    timeout_now: () => ({ kind, term: anyTerm() }),
  }[kind]() as Message
}
