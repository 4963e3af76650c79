import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { LinkedList } from '../../collections/linked-list.js'
import type { SessionId } from '../commands/command.js'
import type { Claim, Task, TaskPlace } from '../names/queues.js'

/**
 * Indexes claims by task, which is one owner in one session. Claims without an owner are not indexed. All
 * sessions share one map, because one log entry could otherwise make many per-session maps rehash at once.
 */
export class Tasks {
  readonly #byKey: LinearHashMap<Task>

  constructor(hashSeed: number) {
    this.#byKey = new LinearHashMap(hashSeed)
  }

  get size(): number {
    return this.#byKey.size
  }

  get(session: SessionId, owner: string): Task | undefined {
    return this.#byKey.get(keyOf(session, owner))
  }

  /** The order may differ between nodes. */
  values(): IterableIterator<Task> {
    return this.#byKey.values()
  }

  add(claim: Claim): void {
    const { owner } = claim.options
    if (owner === '') return
    const task = this.get(claim.session, owner) ?? this.#create(claim.session, owner)
    claim.taskPlace = { claim, task, previous: undefined, next: undefined }
    task.waiting.append(claim.taskPlace)
  }

  startHolding({ taskPlace }: Claim): void {
    if (taskPlace === undefined) return
    taskPlace.task.waiting.remove(taskPlace)
    taskPlace.task.held.append(taskPlace)
  }

  remove(claim: Claim): void {
    const { taskPlace } = claim
    if (taskPlace === undefined) return
    const { held, waiting } = taskPlace.task
    const list = claim.token === undefined ? waiting : held
    list.remove(taskPlace)
    claim.taskPlace = undefined
    if (held.size + waiting.size === 0) this.#byKey.delete(keyOf(claim.session, claim.options.owner))
  }

  #create(session: SessionId, owner: string): Task {
    const task = { held: new LinkedList<TaskPlace>(), waiting: new LinkedList<TaskPlace>() }
    this.#byKey.set(keyOf(session, owner), task)
    return task
  }
}

export function* claimsAt(places: Iterable<TaskPlace>): Generator<Claim, void> {
  for (const { claim } of places) yield claim
}

function keyOf(session: SessionId, owner: string): string {
  return `${session}/${owner}`
}
