// Made stories.json.br: random logs, with the records that the machine of format 0 had after some of their entries.
// The fixture is never made again. Usage: node record-stories.mjs <a build of commit 5c304447> <file> <number of logs>
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { brotliCompressSync, constants } from 'node:zlib'

const [build, file, numRuns] = process.argv.slice(2)
const load = (path) => import(`${build}/dist/${path}.js`)
const { batches } = await load('test/machine/stories')
const { Machine } = await load('src/machine/machine')
const { commandsOf, decodePayload, encodeCommands, encodePayload } = await load('src/replica/payload')
const { encodeChange } = await load('src/replica/record-codec')
const { sample } = createRequire(`${build}/`)('fast-check')
const hex = (bytes) => Buffer.from(bytes).toString('hex')

function record(story) {
  const machine = new Machine()
  const records = new Map()
  return story.map(({ at, commands }, k) => {
    const chunk = { origin: 1, first: 1, count: commands.length, commands: encodeCommands(commands) }
    const payload = encodePayload(at, commands.length === 0 ? [] : [chunk])
    machine.apply({ at, commands: commandsOf(decodePayload(payload).chunks) })
    for (const change of [machine.beginCheckpoint(), ...machine.ledger.take(Number.POSITIVE_INFINITY)]) {
      const { key, value } = encodeChange(change)
      if (value === undefined) records.delete(key)
      else records.set(key, hex(value))
    }
    const hasCheckpoint = k % 4 === 3 || k === story.length - 1
    return { payload: hex(payload), records: hasCheckpoint ? [...records] : undefined }
  })
}

const stories = sample(batches, { numRuns: Number(numRuns), seed: 1 }).map(record)
const params = { [constants.BROTLI_PARAM_QUALITY]: 9 }
writeFileSync(file, brotliCompressSync(JSON.stringify(stories), { params }))
