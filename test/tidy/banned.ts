/** What must not be written, and what to do instead. Applies to all files, or to those whose path matches `where`. */
export type Ban = readonly [pattern: RegExp, instead: string, where?: RegExp]

const CORES = /^(raft|src\/(collections|machine|protocol\/schema))\/.*\.ts$/
const TYPESCRIPT = /\.ts$/

/** Most shortcuts are found by biome, and most impurities by the compiler: the cores are built without Node's types. */
export const SHORTCUTS: readonly Ban[] = [
  [/\b(Date|Math\.random)\b/, 'the cores are deterministic: take time and chance as parameters', CORES],
  [/\b(async|await|Promise)\b/, 'the cores are synchronous: return what is to be done', CORES],
  [/ from '[^.].*'/, 'the cores depend on nothing: take it as a parameter', CORES],
  [
    /\b(LinearHashMap(<.*>)?|hashOfKey)\(\d/,
    'clients can choose keys that collide: use the secret seed',
    /^src\//,
  ],
  [
    /[\w)\]]\??\._(?!tcp\b)[a-zA-Z]\w*|\b(process\.binding|internalBinding|experimental(?=\.\w))\b|'@grpc\/[\w-]+\//,
    'private parts of Node.js and gRPC change without notice: use a documented API',
    // The interface for implementations of abstract-level is documented.
    /^src\/(?!storage\/leveldb\/reused-batches).*\.ts$/,
  ],
  [
    /\b(setFlagsFromString|poolSize)\b|\b(socket|stream|session|call)\.(emit|push|write|destroy|close|resume) = /,
    'Node.js must run as it is: set no flags at run time, and replace no methods',
    /^src\//,
  ],
  [/\b(TODO|FIXME|XXX)\b/, 'do it now, or open an issue'],
  [/@ts-(ignore|nocheck|expect-error)\b/, 'repair the type', TYPESCRIPT],
  [/\.todo\(/, 'write the test, or open an issue', TYPESCRIPT],
  [
    /(?<![\w.~-])\/(home|root|Users|work|mnt)\/[\w.-]+/,
    'the path exists on one machine only: make it relative',
  ],
  [/(?<![\w.~-])\/tmp\/(?!lockkeeper)[\w.-]+/, 'the path exists on one machine only: use os.tmpdir()'],
  [
    /"resolved": "(?!https:\/\/registry\.npmjs\.org\/|test\/dependencies\/)/,
    'install from the public registry',
  ],
]

/** Terms that have a standard name, and idioms that have a plain one. `fooBar` and `FOO_BAR` are read as two words. */
export const WORDING: readonly Ban[] = [
  // Commands, claims and names
  [/\bverdicts?\b/i, 'reply; result'],
  [/\bspeakers?\b|\bwho speaks\b/i, 'session; authenticate'],
  [/(?<!long-)\bstanding\b(?! for election)/i, 'claim lifecycle; lease state'],
  [/\bheirs?\b/i, 'successor of a claim; transferee of a leader'],
  [/\bsuccession(?=[.:?])|\bSuccession\b/, 'successor, cooldownMs and result are fields of the release'],
  [
    /\bRemains\b|\bthe remains\b|\bremains(?=\.\w|\(|:)/,
    'cooldown, suspension, stored result; recoverable data',
  ],
  [
    /\brests?\b(?= (ms|of a name|on a name|for so)\b)|\b(names?|it|that) rests?\b/i,
    'cooldown; is in cooldown',
  ],
  [/\bkept results?\b/i, 'stored result'],
  [/\bseats?\b/i, 'permit numbers'],
  [/\bagendas?\b/i, 'deadlines'],
  [/\bjournals?\b/i, 'batch events', /^(raft|src)\//],
  [/\bledgers?\b/i, 'dirty records; log model', /^(raft|src|test\/(machine|replica|simulation))\//],
  [/\bsenseless\b|\bclaim sense\b/i, 'invalid; validate-claim'],
  // Nodes and their disks
  [
    /(?<!signs? of )\blife\b(?! ?time| of)|\b(all|other|earlier|former|both) lives\b/i,
    'incarnation; run of a process',
  ],
  [/\bfooting\b/i, 'recovery base; lease state'],
  [/\bsalvag\w+/i, 'recovery from peers’ disks'],
  [/\bseal(s|ed)?\b/i, 'checksum; checksummed'],
  [/\bwitness(es)?\b/i, 'write counter; safety checker'],
  [/\boutlines?\b/i, 'log term index'],
  [/\bset aside\b/i, 'quarantine'],
  [/\bdisown\w*\b/i, 'fenced off'],
  [/\bdeserted\b/i, 'drained'],
  [/\bloyal\b/i, 'has a live leader'],
  [/\brehears\w+/i, 'pre-vote'],
  [/\babdicat\w+/i, 'step down'],
  [/\b(in)?sane\b/i, 'valid; invalid'],
  [/\bupkeep\b/i, 'membership reconciler'],
  [/\bidentification\b/i, 'disk registration'],
  [/\bkept entries\b/i, 'durable index gossip'],
  [/\bforeignness\b|\bBelonging\b/, 'identity mismatch; identity check'],
  [/\bguests?\b/i, 'inbound peers', /^(src|test\/transport)\//],
  // Interfaces and clients
  [/(?<!['"`])\bdoors?\b(?!['"`])/i, 'API front end; service context', /^(?!test\/machine\/scenarios)/],
  [/(?<!['"`])\bbooks?\b(?!['"`])/i, 'directory; model of a name'],
  [/\broster\b/i, 'cluster info; members'],
  [/\bsigns? of life\b/i, 'heartbeat'],
  [/\bstand-?ins?\b/i, 'background renewer'],
  [/\bduty\b/i, 'renewal config'],
  [/(?<!the )\bpresence\b/i, 'heartbeats'],
  [/\bsightings?\b/i, 'watch event'],
  [/\bguardian\b/i, 'watchdog'],
  [/(?<!')\b(im)?patien(ce|t)\b|\btired\b/i, 'timeout; budget'],
  // Idioms
  [/\btold\b/i, 'notified; sent; reported; said'],
  [/\bunder ?way\b/i, 'in progress'],
  [/\banew\b/i, 'again'],
  [/\blest\b/i, 'so that … not'],
  [/(?<!['"`./])\bbeside\b(?!['"`])/i, 'next to'],
  [/\bcomes? to pass\b/i, 'happens'],
  [/(?<!there )\bis no (?!longer|more|less|later|earlier|greater|matter)/i, 'is not a'],
  [/\bso (long|many)\b(?! (that|is))/i, 'for this long; this many; as long as'],
  [/\bso are you\b/i, 'both ends claim node id …'],
  [/\bdone about it\b/i, 'interventions'],
  [/\bleft without it\b/i, 'gave up waiting'],
  [/\bhearts\b/i, 'cores'],
  [/(?<=^|[.!] |\* |\/\/ |# )(Who|Whoever) [^?\n]*$/m, 'start with a noun: "A client that …"'],
]
