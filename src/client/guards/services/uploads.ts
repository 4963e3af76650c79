/** Upload parsers keep files out of `request.body`, so the files need a digest of their own. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { digestOf } from '../fingerprints.js'

/** A file as multer, express-fileupload or formidable describes it. */
type Upload = Readonly<Record<string, unknown>>

/**
 * Resolves with undefined if there are no files, and rejects if one is unreadable. Call it before the
 * handler, which may move them.
 */
export async function digestOfUploads(request: object): Promise<string | undefined> {
  const { file, files } = request as { readonly file?: unknown; readonly files?: unknown }
  const described: string[] = []
  for (const [field, upload] of uploadsIn([file, files], '')) {
    const name = upload.originalname ?? upload.originalFilename ?? upload.name
    described.push(JSON.stringify([upload.fieldname ?? field, name, await digestOfContent(upload)]))
  }
  return described.length === 0 ? undefined : digestOf('uploads', described.sort())
}

function* uploadsIn(value: unknown, field: string): Generator<[string, Upload], void> {
  if (typeof value !== 'object' || value === null) return
  if (Array.isArray(value)) for (const each of value) yield* uploadsIn(each, field)
  else if (typeof (value as Upload).size === 'number') yield [field, value as Upload]
  else for (const [name, each] of Object.entries(value)) yield* uploadsIn(each, name)
}

/** Falls back to the size for a file that went straight to a store such as S3. */
async function digestOfContent(upload: Upload): Promise<unknown> {
  const bytes = [upload.buffer, upload.data].find((each) => each instanceof Uint8Array && each.length > 0)
  if (bytes !== undefined) return digestOf('content', bytes)
  const path = upload.tempFilePath || upload.filepath || (upload.destination && upload.path)
  if (typeof path !== 'string') return upload.size
  const hash = createHash('sha256').update('content\n')
  for await (const chunk of createReadStream(path)) hash.update(chunk)
  return upload.size === 0 ? 0 : hash.digest('hex')
}
