import type { Readable } from 'node:stream'

/**
 * Returns a function that stops or resumes reading the requests of a call. `pause` is not enough: a paused stream reads 16
 * messages ahead, which the port then no longer counts.
 */
export function readingSwitch(call: Readable): (isWanted: boolean) => void {
  const read = call._read.bind(call, 1)
  let isReading = true
  let isReadDue = false
  const readIfWanted = (): void => {
    if (!isReading || !isReadDue) return
    isReadDue = false
    read()
  }
  call._read = () => {
    isReadDue = true
    readIfWanted()
  }
  return (isWanted) => {
    isReading = isWanted
    readIfWanted()
  }
}
