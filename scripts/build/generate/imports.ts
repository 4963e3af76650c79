import { defaultName } from './defaults.js'
import type { Elsewhere } from './model.js'

/**
 * The imports of generated code: types from elsewhere with their functions, and those `functions` that it uses, by
 * module.
 */
export function importsOf(
  code: string,
  { declared, generated }: Elsewhere,
  functions: Readonly<Record<string, object>>,
): string {
  const used = (names: readonly string[]): string[] =>
    names.filter((name) => new RegExp(`\\b${name}\\b`).test(code))
  const declarations = Object.entries(declared).map(([module, types]) =>
    importFrom(module, types, 'import type'),
  )
  const withFunctions = Object.entries(generated).map(([module, types]) => {
    const names = types.flatMap((type) => [
      defaultName(type),
      `read${type}`,
      `write${type}`,
      `textSizeOf${type}`,
    ])
    return importFrom(module, [...types.map((type) => `type ${type}`), ...used(names)])
  })
  const others = Object.entries(functions).map(([module, all]) => importFrom(module, used(Object.keys(all))))
  return [...declarations, ...withFunctions, ...others].join('\n')
}

function importFrom(module: string, names: readonly string[], start = 'import'): string {
  return `${start} { ${names.join(', ')} } from '${module}'`
}
