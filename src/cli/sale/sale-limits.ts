/** The allowed ranges are small, because the whole sale runs on this machine. */
export const SALE_LIMITS = {
  buyers: { min: 1, max: 10_000 },
  stock: { min: 1, max: 10_000 },
  servers: { min: 1, max: 16 },
  ttlMs: { min: 200, max: 10_000 },
  pauses: { min: 0, max: 20 },
  crashes: { min: 0, max: 20 },
} as const
