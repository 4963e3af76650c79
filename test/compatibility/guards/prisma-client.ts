import { PrismaMariaDb } from '@prisma/adapter-mariadb'
import { PrismaPg } from '@prisma/adapter-pg'
import { getPrismaClient } from '@prisma/client/runtime/client'

interface PrismaClient {
  $queryRawUnsafe(sql: string): Promise<unknown>
  $transaction<T>(work: (transaction: PrismaClient) => Promise<T>, options?: object): Promise<T>
  $disconnect(): Promise<void>
}

const compiled: Record<string, Promise<unknown>> = {}

/**
 * The real client for a schema without models, configured as `prisma generate` does. That command is not used, because its package downloads
 * an engine from outside the registry.
 */
export function prismaClient(url: string, useTextProtocol = false, poolSize = 10): PrismaClient {
  const provider = url.startsWith('mysql') ? 'mysql' : 'postgresql'
  const compiler = `@prisma/client/runtime/query_compiler_fast_bg.${provider}`
  const Client = getPrismaClient({
    previewFeatures: [],
    clientVersion: '7',
    engineVersion: '',
    activeProvider: provider,
    inlineSchema: `datasource db {\n provider = "${provider}"\n}`,
    runtimeDataModel: { models: {}, enums: {}, types: {} },
    parameterizationSchema: { strings: [], graph: 'AAAA' },
    compilerWasm: {
      importName: './query_compiler_fast_bg.js',
      getRuntime: () => import(`${compiler}.mjs`),
      getQueryCompilerWasmModule() {
        compiled[provider] ??= import(`${compiler}.wasm-base64.mjs`).then(({ wasm }) =>
          Reflect.get(globalThis, 'WebAssembly').compile(Buffer.from(wasm, 'base64')),
        )
        return compiled[provider] as never
      },
    },
  })
  const adapter =
    provider === 'mysql'
      ? new PrismaMariaDb(`${url}?connectTimeout=60000&acquireTimeout=60000&connectionLimit=${poolSize}`, {
          useTextProtocol,
        })
      : new PrismaPg({ connectionString: url, max: poolSize })
  return new Client({ adapter, transactionOptions: { maxWait: 60_000, timeout: 120_000 } })
}
