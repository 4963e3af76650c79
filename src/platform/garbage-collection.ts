import { setFlagsFromString } from 'node:v8'

/**
 * Sets V8 up for a node, which has a large heap of long-lived objects and must not pause for long. Call it once, before
 * the heap grows.
 *
 * V8 marks live objects in background threads, and in steps on the main thread: in a task, and after every 64 KiB of
 * allocations. The task aims to mark the whole heap in half a second. If the background threads are slower than that,
 * as with a heap of a gigabyte and few processors, each step takes 1.5 ms instead of 0.1 ms, and one turn of the event
 * loop can have many of them: up to 213 ms with 1,000,000 locks. Without the task, the steps only keep pace with the
 * allocations: at most 45 ms.
 *
 * V8 also lets the heap grow to four times its live size between two full collections. Only those free the calls of
 * clients that have left, and their final pause grows with the number of such calls. So the heap may only double.
 */
export function tuneGarbageCollection(): void {
  setFlagsFromString('--no-incremental-marking-task')
  setFlagsFromString('--heap-growing-percent=100')
}
