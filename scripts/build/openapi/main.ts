import { writeFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { openApiOf } from './document.js'

/** Writes the OpenAPI file. Stdin: a `FileDescriptorSet` with comments, as `buf build` makes it. */
const document = openApiOf(await buffer(process.stdin))
writeFileSync('src/protocol/openapi.json', `${JSON.stringify(document, undefined, 1)}\n`)
