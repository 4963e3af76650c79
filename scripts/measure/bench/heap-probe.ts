/**
 * Loaded before a node (`node --expose-gc --import`). On SIGUSR2, it collects all garbage, and logs the size of the live
 * objects and their buffers.
 */
process.on('SIGUSR2', () => {
  globalThis.gc!()
  const { heapUsed, external } = process.memoryUsage()
  process.stderr.write(`${JSON.stringify({ liveBytes: heapUsed + external })}\n`)
})
