/** See frozen-holders.test.ts. The argument is the path of pay.mjs from the manual. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../src/client/index.js'
import { prismaClient } from '../guards/prisma-client.js'

const { pay } = await import(process.argv[2]!)
const prisma = prismaClient(process.env.DATABASE_URL!)
const keeper = await connect(process.env.LOCKKEEPER_ADDRESSES!, { ttlMs: 8_000 })
const { token } = await keeper.lock('accounts/7')
for (; ; await sleep(50))
  try {
    await pay(prisma, 7, token)
    console.log('paid')
  } catch (error) {
    const isStale = error.meta?.driverAdapterError?.cause.originalCode === 'LK001'
    console.log(isStale ? 'stale' : `failed: ${JSON.stringify(error.message)}`)
  }
