#!/usr/bin/env node
// This comes first, because other modules open descriptors of their own.
import '#descriptors'
import { ignoreStraySignals } from '#signals'

// Before the rest is loaded, which takes long enough for a signal to arrive.
ignoreStraySignals()
// This is the bundle of run.ts: see `imports` in package.json.
await import('#cli')
