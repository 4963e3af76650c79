/** What a new user types into the search, and a part of the answer. A model wrote these questions. */
export const QUESTIONS: Readonly<Record<string, RegExp>> = {
  'my job takes longer than the TTL': /renews/,
  "a node's disk has died": /rejoins/,
  'what does LOCK_LOST mean': /LOCK_LOST.*[Ss]top/s,
  'how do I run a cron job on only one host': /lockkeeper schedule/,
  'how do I avoid charging a card twice': /strict/,
  'the outcome of once is unknown': /lockkeeper settle/,
  'how do I check the fencing token in PostgreSQL': /call lockkeeper_fence/,
  'how do I try a lock without waiting': /tryLock|try_lock|TryLock/,
  'how do I elect a leader': /\.[Ll]ead\(/,
  'a lock is stuck': /lockkeeper show/,
  'how many nodes do I need': /[Tt]hree.*five/is,
  'how do I upgrade the cluster': /one (node )?at a time/,
  'how do I make a backup': /lockkeeper backup/,
  'how do I turn on TLS': /certs init/,
  'how do I unit test code that takes a lock': /testCluster|lockkeeper_node|locktest/,
}
