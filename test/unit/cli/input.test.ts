// runner: own-process

import assert from 'node:assert/strict'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it, mock } from 'node:test'
import { addressesOf } from '../../../src/cli/options.js'
import { createProgram } from '../../../src/cli/program.js'

const root = mkdtempSync(join(tmpdir(), 'lockkeeper-input-'))
process.chdir(root)
process.env.HOME = root
after(() => rmSync(root, { recursive: true }))

const CONFIG = 'cluster:\n  id: a\nnodes:\n  - id: 1\n    peer: a:1\n    client: a:2\n    data: ~/data\n'

/** Runs a command in this process. The test runner writes buffers to stdout, and these pass. */
async function run(line: string) {
  const ran = { stdout: '', stderr: '', code: 0 }
  for (const name of ['stdout', 'stderr']) {
    const write = process[name].write.bind(process[name])
    mock.method(process[name], 'write', (part, ...others) => {
      if (typeof part !== 'string') return write(part, ...others)
      ran[name] += part
      return true
    })
  }
  try {
    await createProgram(line.split(' ')).parseAsync(line.split(' '), { from: 'user' })
    return { ...ran, code: process.exitCode ?? 0 }
  } finally {
    mock.restoreAll()
    process.exitCode = 0
  }
}

/** Returns the command at `path` after it has parsed the line, without running it. */
function parsed(path: string, line: string) {
  const program = createProgram(line.split(' '))
  const command = path
    .split(' ')
    .reduce((parent, name) => parent.commands.find((each) => each.name() === name), program)
  command.action(() => {})
  program.parse(line.split(' '), { from: 'user' })
  return command
}

describe('the command line', () => {
  it('takes the options of the program before, between and after the words of a command', () => {
    const options = '--tls t --token-file f --connect grpc://a:1,'
    for (const line of [`${options} role remove r`, `role ${options} remove r`, `role remove r ${options}`]) {
      Object.assign(process.env, { LOCKKEEPER_TLS: '', LOCKKEEPER_AUTH_TOKEN_FILE: '' })
      assert.deepEqual(addressesOf(parsed('role remove', line)), ['a:1'])
      assert.deepEqual([process.env.LOCKKEEPER_TLS, process.env.LOCKKEEPER_AUTH_TOKEN_FILE], ['t', 'f'])
    }
  })

  it('reads variables that have kept the quotes and line ends of their file', () => {
    Object.assign(process.env, { LOCKKEEPER_CONFIG: '"~/a.yaml"\r', LOCKKEEPER_NODE: '2\r' })
    const { config, node, logLevel } = parsed('serve', 'serve --log-level WARNING').opts()
    assert.deepEqual([config, node, logLevel], [join(root, 'a.yaml'), 2, 'warn'])
  })
})

describe('config check', () => {
  function check(content: string, more = '') {
    writeFileSync('a.yaml', content)
    return run(`config check a.yaml${more}`)
  }

  it('prints a configuration that means the same, also if its values need escapes', async () => {
    const prefixes = String.raw`metrics: { prefixes: ['a\*', 'b\,c', '\ d', 'e/\ f', '$G'] }`
    for (const flag of ['', ' --json']) {
      const first = await check(`${CONFIG}\n${prefixes}\naudit: { directory: /$$UNSET }`, flag)
      assert.match(first.stdout, /\/\$\$UNSET/)
      assert.deepEqual(await check(first.stdout, flag), first)
    }
  })

  it('prints the effective configuration, however the file is written', async () => {
    const { nodes, timing } = JSON.parse((await check(CONFIG, ' --json')).stdout)
    assert.deepEqual([nodes[0].data, timing.tickMs], [join(root, 'data'), 10])
    const plain = await check(CONFIG)
    const other =
      '\uFEFFnodes: [{ data: "~/data/", client: "a:2", peer: a:1, id: "1" }]\r\ncluster:   {id: a}\r\ntiming:'
    assert.deepEqual(await check(other), plain)
    assert.deepEqual(await check(plain.stdout), plain)
  })

  it('needs the variables of other nodes only without --node, and warns of an even number of nodes', async () => {
    const two = `${CONFIG}  - { id: 2, peer: b:1, client: b:2, data: $LK_UNSET }\n`
    await assert.rejects(check(two), /a.yaml:8: .*LK_UNSET is not set/)
    assert.match((await check(two, ' --node 1')).stderr, /warning: .* has 2 entries/)
    await assert.rejects(check(two, ' --node 3'), /has no node 3/)
  })

  it('warns of a path that exists under its literal name', async () => {
    mkdirSync('~/old', { recursive: true })
    assert.match((await check(CONFIG.replace('~/data', '~/old'))).stderr, /"~\/old" is not expanded/)
  })
})

describe('certs', () => {
  it('renews and shows the directories after one without a certificate', async () => {
    writeFileSync('a.yaml', CONFIG)
    await run('certs init --config a.yaml')
    cpSync('certs/clients/admin/ca.crt', 'token-only/ca.crt')
    for (const [first, code] of Object.entries({ 'token-only': 0, missing: 66 })) {
      const before = readFileSync('certs/clients/admin/tls.crt', 'utf8')
      const renewed = await run(`certs renew ${first} ~/certs/clients/admin`)
      assert.equal(renewed.code, code)
      assert.match(renewed.stderr, new RegExp(first))
      assert.notEqual(readFileSync('certs/clients/admin/tls.crt', 'utf8'), before)
      assert.match((await run(`certs show ${first} certs/clients/admin`)).stdout, /admin/)
    }
    assert.equal((await run('certs renew token-only')).code, 66)
  })

  it('warns of a name that looks like a list', async () => {
    assert.match((await run('certs client alice,bob')).stderr, /"alice,bob" is one client, not a list/)
    assert.equal((await run('certs client alice --role client')).stderr, '')
  })
})
