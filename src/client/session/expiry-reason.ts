import { describe, type Tried } from '../errors.js'

export function expiryReason(pausedMs: number, tried: readonly Tried[]): string {
  const parts = ['no renewal was acknowledged in time']
  if (pausedMs > 0) {
    const seconds = Math.floor(pausedMs / 100) / 10
    parts.push(`this process was paused, or its event loop was blocked, for at least ${seconds} s`)
  }
  if (pausedMs === 0 || tried.length > 0) parts.push(`failed: ${describe(tried)}`)
  return parts.join('; ')
}
