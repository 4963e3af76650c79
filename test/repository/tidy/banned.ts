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
    /\bpoolSize\b|\b(socket|stream|session|call)\.(emit|push|write|destroy|close|resume) = /,
    'Node.js must run as it is: change none of its settings, and replace no methods',
    /^src\//,
  ],
  [
    /\bsetFlagsFromString\b/,
    'Node.js must run as it is: set no flags at run time',
    // A test shows the effect of this one flag.
    /^src\/(?!server\/process\/heap-growth\.ts$)/,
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
    /"resolved": "(?!https:\/\/registry\.npmjs\.org\/|test\/support\/dependencies\/)/,
    'install from the public registry',
  ],
]
