import { posix } from 'node:path'
import type { TextFile } from './files.js'

/**
 * The layers from the bottom up. Each may import its own files, and those of layers above it in this table that it names:
 * anything from those before the bar, only types from those behind it. A file belongs to the first layer that it lies in.
 */
const LAYERS = `
  raft/
  src/schema/
  src/collections/      raft/assert.ts
  src/machine/          raft/assert.ts src/schema/ src/collections/
  src/tls/
  src/dns/
  src/platform/         src/collections/ src/tls/ src/dns/names.ts
  src/protocol/
  src/audit/            src/collections/ | src/platform/
  src/replica/          raft/index.ts src/schema/ src/collections/ src/machine/ src/platform/work-queue.ts
                        src/platform/data-error.ts src/platform/other-format-error.ts | src/platform/clock.ts
  src/storage/          raft/index.ts src/replica/ports/ src/platform/member-id.ts src/platform/data-error.ts
                        src/platform/garbage-collection.ts src/platform/other-format-error.ts | src/platform/clock.ts
  src/format-0/wire.ts
  src/transport/        src/format-0/wire.ts raft/index.ts src/schema/ src/tls/ src/dns/ src/platform/ src/replica/ports/
  src/proposals/        raft/index.ts src/collections/ src/replica/ src/platform/work-queue.ts
                        src/machine/commands/limits.ts src/machine/budget.ts | src/machine/ src/platform/clock.ts
  src/membership/       raft/index.ts src/machine/ src/platform/ | src/proposals/ src/replica/ src/transport/
  src/reserves/         raft/index.ts src/machine/ | src/platform/clock.ts src/replica/
  src/attachments/      src/collections/ | src/machine/
  src/metrics/          src/platform/ | raft/index.ts src/machine/ src/replica/ src/reserves/
  src/format-0/         raft/index.ts src/machine/ src/platform/ src/replica/ src/storage/ src/transport/limits.ts
  src/recovery/backup/  src/format-0/backup.ts src/machine/ src/platform/ src/replica/ src/storage/
  src/api/              src/collections/ src/machine/ src/platform/ src/protocol/ src/membership/ src/recovery/backup/
                        src/format-0/wire.ts
                        | src/tls/ src/audit/ src/proposals/ src/replica/ src/reserves/ src/attachments/
  src/admin/            src/api/ src/platform/ | src/tls/ src/replica/ src/reserves/
  src/node.ts           raft/index.ts src/platform/ src/replica/ src/proposals/ src/membership/ src/reserves/ src/attachments/
                        src/api/ src/metrics/ | src/storage/ src/transport/
  src/main.ts           raft/index.ts src/
  src/client/           src/protocol/ src/tls/ src/dns/ src/platform/random.ts src/collections/linked-list.ts
                        | src/platform/clock.ts
  src/simulated/        raft/index.ts src/node.ts src/machine/ src/platform/ src/protocol/ src/replica/ports/ src/storage/
                        src/transport/ src/api/ src/client/
  src/testing/          raft/index.ts src/simulated/ src/client/ src/api/client-identity.ts src/proposals/ src/replica/
                        | src/node.ts
  src/recovery/         raft/index.ts src/machine/ src/platform/ src/replica/ src/storage/ src/transport/
                        src/membership/ src/client/ src/format-0/directory.ts
  src/cli/              src/machine/commands/ src/tls/ src/audit/ src/client/ src/platform/ src/recovery/ src/main.ts
                        src/machine/records/records.ts
                        src/machine/cluster/feature-level.ts src/dns/names.ts src/admin/page-files.ts src/format-0/migrate.ts
                        src/replica/ports/disk-errors.ts | src/admin/
  src/page/             src/protocol/ src/client/reading/info.ts src/cli/printing/ src/cli/sale/sale-limits.ts
                        | src/admin/ src/cli/sale/
  examples/
  scripts/              raft/index.ts src/
  test/fast-check.ts
  test/raft/            raft/ test/fast-check.ts
  test/                 raft/index.ts src/ scripts/
`

interface Layer {
  readonly place: string
  readonly mayImport: readonly string[]
  readonly mayImportTypes: readonly string[]
}

const layers = LAYERS.trim()
  .split(/\n {2}(?=\S)/)
  .map((row): Layer => {
    const [[place = '', ...rest] = [], types = []] = row.split('|').map((part) => part.trim().split(/\s+/))
    return { place, mayImport: [place, ...rest], mayImportTypes: types }
  })

/** What a file imports of ours: statically, as biome formats it, or dynamically. */
const IMPORT = /^(?:import|export)( type)? (?:[\w\s{},*$]+ from )?'(\.[^']+)'|\bimport\('(\.[^']+)'\)/gm

export function forbiddenImports(files: readonly TextFile[]): string[] {
  return files.flatMap(({ path, text }) => {
    const layer = layers.findIndex(({ place }) => path.startsWith(place))
    if (layer < 0) return [`${path} is in no layer; move it, or add its folder to layering.ts`]
    const { place, mayImport, mayImportTypes } = layers[layer]!
    const above = layers.slice(0, layer + 1).map((it) => it.place)
    return [...text.matchAll(IMPORT)].flatMap(([, isType, written, dynamic]) => {
      const target = posix.join(posix.dirname(path), written ?? dynamic!).replace(/\.js$/, '.ts')
      const named = isType === undefined ? mayImport : [...mayImport, ...mayImportTypes]
      const isIn = (places: readonly string[]): boolean => places.some((start) => target.startsWith(start))
      if (isIn(named) && isIn(above)) return []
      return [`${path} imports ${target}; see in layering.ts what ${place} may import`]
    })
  })
}
