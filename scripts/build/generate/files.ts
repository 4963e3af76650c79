import { execFileSync } from 'node:child_process'
import {
  CHECKPOINT_RESPONSE,
  CHUNK_RESPONSE,
  CLOSE_REASON,
  HELLO,
  LOG_RESPONSE,
  MESSAGE,
  NODE_ITEM,
  RECOVERY_REQUEST,
} from '../../../src/cluster/transport/definitions.js'
import { COMMAND } from '../../../src/machine/commands/definitions.js'
import * as fields from '../../../src/machine/commands/fields.js'
import * as hashing from '../../../src/machine/commands/hashing.js'
import { RECORD } from '../../../src/machine/records/definitions.js'
import * as readers from '../../../src/protocol/schema/readers.js'
import { codeOf } from './code.js'
import { guardInstallFiles } from './guard-install.js'
import { hashesOf } from './hashing.js'
import { importsOf } from './imports.js'
import { levelsOf, refuseNestedAdditions, sizesOf } from './levels.js'
import { type Elsewhere, isUnion, typesIn } from './model.js'
import { textSizesOf } from './text-sizes.js'

export interface GeneratedFile {
  /** From the root of the repository. */
  readonly path: string
  readonly text: string
}

/** The generated code, as it should be. */
export function generated(): readonly GeneratedFile[] {
  return [
    { path: 'src/machine/commands/generated.ts', text: commands() },
    { path: 'src/machine/records/generated.ts', text: records() },
    { path: 'src/cluster/transport/generated.ts', text: peerMessages() },
    ...Object.entries(guardInstallFiles()).map(([path, text]) => ({ path, text })),
  ]
}

const NOWHERE: Elsewhere = { declared: {}, generated: {} }

function commands(): string {
  refuseNestedAdditions(COMMAND)
  const types = typesIn([COMMAND], NOWHERE)
  const root = types.filter(isUnion).at(-1)!
  const code = [
    codeOf([COMMAND], 'checked after reading', NOWHERE),
    sizesOf(root),
    hashesOf(root, 'RequestId', types),
    textSizesOf(types),
  ].join('\n\n')
  const declared = { './refusals.js': ['Refused'] }
  return fileOf(
    code,
    { declared, generated: {} },
    {
      '../../protocol/schema/readers.js': readers,
      './fields.js': fields,
      './hashing.js': hashing,
    },
  )
}

function records(): string {
  const elsewhere = {
    declared: { '../commands/command.js': ['CommandReply', 'Notice'] },
    generated: {
      '../commands/generated.js': [
        'AcquireOptions',
        'Mode',
        'Offer',
        'Policy',
        'Principal',
        'ResultLimit',
        'WorkRun',
      ],
    },
  }
  const code = `${codeOf([RECORD], 'not checked', elsewhere)}\n\n${textSizesOf(typesIn([RECORD], elsewhere))}`
  return fileOf(code, elsewhere, {
    '../../protocol/schema/readers.js': readers,
  })
}

function peerMessages(): string {
  const roots = [
    MESSAGE,
    NODE_ITEM,
    HELLO,
    CLOSE_REASON,
    RECOVERY_REQUEST,
    LOG_RESPONSE,
    CHECKPOINT_RESPONSE,
    CHUNK_RESPONSE,
  ]
  const declared = {
    '../../../raft/index.js': ['Configuration', 'Entry', 'LogStart', 'Message'],
    '../../replica/ports/log-store.js': ['LogPosition'],
    '../../replica/ports/member-requests.js': ['MemberProgress', 'MemberReply', 'MemberRequest'],
    '../../replica/ports/proposal-batch.js': ['ProposalBatch'],
    '../../replica/ports/transport.js': ['NodeItem'],
  }
  const elsewhere = { declared, generated: {} }
  const code = `${codeOf(roots, 'checked by readers', elsewhere)}\n\n${levelsOf([MESSAGE, NODE_ITEM])}`
  return fileOf(code, elsewhere, { '../../protocol/schema/readers.js': readers })
}

/** Formatted. `functions`: what the code may call, by module. */
function fileOf(code: string, elsewhere: Elsewhere, functions: Readonly<Record<string, object>>): string {
  const start = '// Written by `npm run generate` from definitions.ts. Do not edit.'
  const input = `${start}\n\n${importsOf(code, elsewhere, functions)}\n\n${code}`
  return execFileSync('node_modules/.bin/biome', ['format', '--stdin-file-path=code.ts'], {
    input,
    encoding: 'utf8',
  })
}
