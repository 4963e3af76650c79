#!/usr/bin/env node
// This import comes first, because other modules open descriptors of their own.
import '#descriptors'
import { ignoreStraySignals } from '#signals'

const NODE_MAJOR_MIN = 26
const EXIT_CONFIG = 78

// Check the version here, because npm only warns about an old Node.js.
if (Number.parseInt(process.versions.node, 10) < NODE_MAJOR_MIN) {
  console.error(`lockkeeper: Node.js ${process.versions.node} is too old; install ${NODE_MAJOR_MIN} or later`)
  process.exit(EXIT_CONFIG)
}
// Do this before loading the rest, which takes long enough for a signal to arrive.
ignoreStraySignals()
// `#cli` is the bundle of run.ts: see `imports` in package.json.
await import('#cli')
