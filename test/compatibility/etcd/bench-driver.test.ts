import { resolve } from 'node:path'
import { test } from 'node:test'
import { NO_TOOLS, shell } from '../../clients/tools.js'
import { GO_ENVIRONMENT, NO_GO, programPath } from './programs.js'

const driver = resolve('scripts/measure/bench/peers/drivers/etcd/driver.go')

// The module of these tests has the same client, so the server of the benchmark need not be built.
for (const check of ['go vet', 'staticcheck'])
  test(`the benchmark's driver for etcd passes ${check}`, { skip: NO_GO || NO_TOOLS }, async () => {
    await shell(`${check} "$driver"`, { ...GO_ENVIRONMENT, driver }, programPath('.'))
  })
