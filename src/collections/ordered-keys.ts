/** A node with more keys than this is split in two. */
const NODE_MAX = 128
/**
 * Two neighbours are merged if they have at most this many keys together. Otherwise a client could make each
 * key occupy its own leaf.
 */
const MERGED_MAX = NODE_MAX / 2
/** Pending changes are applied to the tree once there are this many. Each takes 1 to 2 µs. */
const CHANGED_MAX = 1_024
/**
 * Pending changes are also applied once their keys total this many characters, because long keys with a
 * common prefix take up to 20 µs each.
 */
const CHANGED_LENGTH_MAX = 64 * CHANGED_MAX

/** A node of a B+ tree. Only the root can be empty. */
interface KeyNode<K> {
  /**
   * The keys in ascending order. An inner node holds exactly the lowest key of each child, so that it keeps
   * no deleted key in memory.
   */
  keys: K[]
  readonly children: KeyNode<K>[] | undefined
}

/**
 * The keys of a map in ascending order, so that a page of keys can be read without sorting them all. Keys
 * change far more often than they are listed, so changes are buffered until the next read, or until there are
 * many. An addition and a removal of one key cancel out in the buffer.
 */
export class OrderedKeys<K extends number | string> {
  readonly #hashOf: (key: K) => number
  readonly #changedMax: number
  #root: KeyNode<K> = emptyLeaf()
  /**
   * The keys that are yet to be toggled in the tree. They are stored by hash, because a Map would intern
   * string keys (see `LinearHashMap`).
   */
  readonly #changed = new Map<number, K | undefined>()
  #changedLength = 0

  /** `hashOf` should rarely collide. `changedMax` limits the number of buffered changes. */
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

  /** Yields the keys from `first` on, in order. The keys must not change during the iteration. */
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

/**
 * Adds or removes the key in this subtree. If the node splits, returns its upper half, which the caller must
 * insert.
 */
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
  // Copy the lower half instead of truncating the array, which would keep its capacity. With ascending keys,
  // that space would stay unused.
  node.keys = keys.slice(0, NODE_MAX / 2)
  return { keys: keys.slice(NODE_MAX / 2), children: children?.splice(NODE_MAX / 2) }
}

/** Merges the child at `at` into its left neighbour, if both exist and are small enough. */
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

/** Returns the index at which the key belongs: its position in a leaf, or its child in an inner node. */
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
