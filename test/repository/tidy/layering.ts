import { posix } from 'node:path'
import type { TextFile } from './files.js'

/**
 * The layers from the bottom up. Each may import its own files, and those of layers above it in this table that it names:
 * anything from those before the bar, only types from those behind it. A file belongs to the first layer that it lies in.
 */
const LAYERS = `
  raft/
  src/protocol/schema/
  src/protocol/
  src/collections/      raft/assert.ts
  src/machine/          raft/assert.ts src/protocol/schema/ src/collections/
  src/platform/         src/collections/
  src/replica/          raft/index.ts src/protocol/schema/ src/collections/ src/machine/ src/platform/work-queue.ts
                        src/platform/data-error.ts src/platform/other-format-error.ts | src/platform/clock.ts
  src/storage/          raft/index.ts src/protocol/schema/ src/replica/ports/ src/platform/
  src/client/           src/protocol/ src/collections/ src/platform/
  src/cluster/          raft/index.ts src/protocol/ src/platform/ src/machine/ src/replica/ src/storage/ src/client/
  src/service/          raft/index.ts src/protocol/ src/collections/ src/platform/ src/machine/ src/replica/ src/cluster/
  src/gateway/          src/protocol/ src/collections/ src/platform/
  src/server/           raft/index.ts src/
  src/testing/          raft/index.ts src/
  src/cli/page/         src/protocol/ src/client/reading/info.ts src/cli/printing/ src/cli/sale/sale-limits.ts
                        | src/gateway/admin/ src/cli/sale/
  src/cli/              src/protocol/ src/platform/ src/client/ src/cluster/ src/server/ src/service/audit-log/
                        src/machine/commands/ src/machine/records/records.ts src/machine/cluster/feature-level.ts
                        src/gateway/admin/page-files.ts src/replica/ports/disk-errors.ts | src/gateway/admin/
  examples/
  scripts/              raft/index.ts src/
  test/support/full-run.ts
  test/support/fast-check.ts test/support/full-run.ts
  test/unit/raft/       raft/ test/support/fast-check.ts
  test/                 raft/index.ts src/ scripts/
`

/** The layers within `src/client`, from the bottom up. A file imports from its own row and those above it, and belongs to the row with the longest path that it lies in. */
const CLIENT_LAYERS = [
  [''],
  ['connection/'],
  ['renewal/', 'reports/'],
  ['reading/'],
  ['handles/', 'shutdown/running-work.ts'],
  ['session/', 'shutdown/'],
  ['primitives/'],
  ['keeper.ts', 'work/acquire-listeners.ts'],
  ['connect.ts', 'lifecycle/', 'shutdown/release-on-shutdown.ts'],
  ['index.ts', 'opentelemetry.ts', 'work/run-locked.ts', 'work/cron-task.ts'],
  ['guards/'],
  ['nestjs/'],
]

function clientLayerOf(path: string): number {
  const [longest] = CLIENT_LAYERS.flat()
    .filter((place) => path.startsWith(`src/client/${place}`))
    .sort((one, other) => other.length - one.length)
  return CLIENT_LAYERS.findIndex((row) => row.includes(longest!))
}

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
    const isAbove = (target: string): boolean =>
      layers.slice(0, layer + 1).some((it) => target.startsWith(it.place)) ||
      (place === 'src/cli/page/' && target.startsWith('src/cli/'))
    return [...text.matchAll(IMPORT)].flatMap(([, isType, written, dynamic]) => {
      const target = posix.join(posix.dirname(path), written ?? dynamic!).replace(/\.js$/, '.ts')
      const named = isType === undefined ? mayImport : [...mayImport, ...mayImportTypes]
      const isUpward = place === 'src/client/' && clientLayerOf(target) > clientLayerOf(path)
      if (named.some((start) => target.startsWith(start)) && isAbove(target) && !isUpward) return []
      return [`${path} imports ${target}; see in layering.ts what ${place} may import`]
    })
  })
}
