const UNITS = { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 } as const

/** Uses the largest unit that fits: '512 B', '500 MiB', '69.9 GiB'. */
export function formatBytes(bytes: number): string {
  const [unit, factor] = Object.entries(UNITS).find(([, factor]) => bytes >= factor) ?? ['B', 1]
  return `${Number((bytes / factor).toFixed(1))} ${unit}`
}
