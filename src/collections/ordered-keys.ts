/** Keys or children of one node. A fuller one is split in two. */
const NODE_MAX = 128
/** Two neighbours with no more than this together are merged. Otherwise a client could make each key take a leaf of its own. */
const MERGED_MAX = NODE_MAX / 2
/** This many changes are sorted in at once, which takes one or two microseconds each. */
const CHANGED_MAX = 1_024
/** Their keys have at most this many characters, because long keys with a common prefix take up to 20 µs each. */
const CHANGED_LENGTH_MAX = 64 * CHANGED_MAX

/** This is a node of a B+ tree. Only the root can be empty. */
interface KeyNode<K> {
  /** Ascending. With children, the lowest key of each: a bound that is no longer a key would keep its text in memory. */
  keys: K[]
  readonly children: KeyNode<K>[] | undefined
}

/**
 * The keys of a map in ascending order, so that reading a page takes time for that page only. Keys change far more
 * often than they are read in order. So changes are only noted, and sorted in when somebody reads, or when there are
 * many. A key that has come and gone by then is never sorted.
 */
export class OrderedKeys<K extends number | string> {
  readonly #hashOf: (key: K) => number
  readonly #changedMax: number
  #root: KeyNode<K> = emptyLeaf()
  /** The keys about which the tree is wrong, by their hashes: see `LinearHashMap` for why not by themselves. */
  readonly #changed = new Map<number, K | undefined>()
  #changedLength = 0

  /** `hashOf`: should differ for most keys. `changedMax`: this many changes are sorted in at once. */
  constructor(hashOf: (key: K) => number, changedMax = CHANGED_MAX) {
    this.#hashOf = hashOf
    this.#changedMax = changedMax
  }

  /** Adds the key, or removes it if it is there. */
  toggle(key: K): void {
    const hash = this.#hashOf(key)
    const noted = this.#changed.get(hash)
    if (noted !== undefined && noted !== key) this.#apply(noted)
    this.#changed.set(hash, noted === key ? undefined : key)
    if (typeof key === 'string') this.#changedLength += noted === key ? -key.length : key.length
    if (this.#changed.size >= this.#changedMax || this.#changedLength >= CHANGED_LENGTH_MAX)
      this.#applyChanges()
  }

  /** The keys from `first` on, in order. The map must not change during the iteration. */
  from(first: K): Generator<K, void> {
    this.#applyChanges()
    return keysFrom(this.#root, first)
  }

  #applyChanges(): void {
    for (const key of this.#changed.values()) if (key !== undefined) this.#apply(key)
    this.#changed.clear()
    this.#changedLength = 0
  }

  #apply(key: K): void {
    const root = this.#root
    const upper = toggleIn(root, key)
    if (upper !== undefined) this.#root = { keys: [root.keys[0]!, upper.keys[0]!], children: [root, upper] }
    else if (root.keys.length === 0) this.#root = emptyLeaf()
  }
}

function emptyLeaf<K>(): KeyNode<K> {
  return { keys: [], children: undefined }
}

/** If the node gets too full, this returns its upper half, for which the caller must find a place. */
function toggleIn<K>(node: KeyNode<K>, key: K): KeyNode<K> | undefined {
  const { keys, children } = node
  const at = indexIn(node, key)
  if (children === undefined) {
    if (keys[at] === key) keys.splice(at, 1)
    else keys.splice(at, 0, key)
  } else {
    const child = children[at]!
    const upper = toggleIn(child, key)
    if (child.keys.length > 0) keys[at] = child.keys[0]!
    if (upper !== undefined) {
      keys.splice(at + 1, 0, upper.keys[0]!)
      children.splice(at + 1, 0, upper)
    } else if (child.keys.length === 0) removeChild(node, at)
    else if (child.keys.length < MERGED_MAX) {
      mergeIfSparse(node, at + 1)
      mergeIfSparse(node, at)
    }
  }
  if (keys.length <= NODE_MAX) return undefined
  // An array that is shortened keeps its memory, and ascending keys would never fill it again.
  node.keys = keys.slice(0, NODE_MAX / 2)
  return { keys: keys.slice(NODE_MAX / 2), children: children?.splice(NODE_MAX / 2) }
}

/** Merges the child at this index into the one before it, if both exist. */
function mergeIfSparse<K>(parent: KeyNode<K>, at: number): void {
  const lower = at > 0 ? parent.children![at - 1] : undefined
  const upper = parent.children![at]
  if (lower === undefined || upper === undefined || lower.keys.length + upper.keys.length > MERGED_MAX) return
  lower.keys.push(...upper.keys)
  lower.children?.push(...upper.children!)
  removeChild(parent, at)
}

function removeChild<K>({ keys, children }: KeyNode<K>, at: number): void {
  keys.splice(at, 1)
  children!.splice(at, 1)
}

function* keysFrom<K>(node: KeyNode<K>, first: K): Generator<K, void> {
  const { keys, children } = node
  for (let at = indexIn(node, first); at < keys.length; at++) {
    if (children === undefined) yield keys[at]!
    else yield* keysFrom(children[at]!, first)
  }
}

/** The index of the key in a leaf, or of the child that has it; if it is not there, where it would be. */
function indexIn<K>({ keys, children }: KeyNode<K>, key: K): number {
  const isLeaf = children === undefined
  let low = 0
  let high = isLeaf ? keys.length : keys.length - 1
  while (low < high) {
    const middle = (low + high) >> 1
    if (isLeaf ? keys[middle]! < key : keys[middle + 1]! <= key) low = middle + 1
    else high = middle
  }
  return low
}
