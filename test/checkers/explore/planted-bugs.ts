interface PlantedBug {
  readonly file: string
  readonly right: string
  readonly wrong: string
  /** One of the default searches that finds it. */
  readonly search: string
  readonly breaks: RegExp
}

/** Known ways to get Raft wrong. They show that the search can fail. */
export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  'commits-old-term': {
    file: 'leader.js',
    right: ' && log.termAt(index) === term',
    wrong: '',
    search: 'figure-8',
    breaks: /durability/,
  },
  'forgets-vote': {
    file: 'node-state.js',
    right: 'hardStateChanged ? this.#hardState :',
    wrong: 'hardStateChanged ? { term: this.term, vote: 0 } :',
    search: 'first-election',
    breaks: /election safety/,
  },
  'acknowledges-early': {
    file: 'follower.js',
    right: 'sendAfterWrite(this.#leader, this.#accepted)',
    wrong: 'send(this.#leader, this.#accepted)',
    search: 'pending-writes',
    breaks: /durability/,
  },
  'counts-unwritten-entry': {
    file: 'leader.js',
    right: 'log.writes.persistedIndex, matchOf',
    wrong: 'log.lastIndex, matchOf',
    search: 'pending-writes',
    breaks: /durability/,
  },
  'skips-joint-consensus': {
    file: 'membership.js',
    right: 'sameVoters ? [] : current.voters',
    wrong: '[]',
    search: 'joint-consensus',
    breaks: /majorities/,
  },
  'counts-empty-new-voter': {
    file: 'replication.js',
    right: 'id === config.id ? own :',
    wrong: 'id === config.id || !this.#node.log.start.config.voters.includes(id) ? own :',
    search: 'third-voter',
    breaks: /durability/,
  },
  'skips-own-vote-during-write': {
    file: 'node-state.js',
    right: 'this.#hardStateChanged = true',
    wrong:
      'this.#hardStateChanged = vote !== this.config.id || this.log.writes.persistedIndex === this.log.lastIndex',
    search: 'takeover-during-a-write',
    breaks: /later term than the node/,
  },
  'acknowledges-by-sign-of-life': {
    file: 'follower.js',
    right: 'signOfLife(term, round)',
    wrong: '{ ...signOfLife(term, round), accepted: true, index: this.#match }',
    search: 'slow-disks',
    breaks: /durability/,
  },
  'leads-before-own-vote': {
    file: 'candidate.js',
    right: '!this.#node.hardStatePersisted',
    wrong: 'false',
    search: 'early-requests',
    breaks: /election safety|one leader per term/,
  },
  'reads-without-majority': {
    file: 'reads.js',
    right: ' || majorityRound < round.number',
    wrong: '',
    search: 'reads',
    breaks: /stale/,
  },
}
