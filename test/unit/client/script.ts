import { Program } from '../../support/harness/program.js'

/** A program in plain JavaScript, in a process of its own. It can import 'lockkeeper', and has `addresses`. */
export function script(addresses: string, code: string): Program {
  const source = `const addresses = ${JSON.stringify(addresses)}\n${code}`
  return new Program(process.execPath, ['--input-type=module', '--eval', source])
}
