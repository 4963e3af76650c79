/**
 * The exports of the package, as the compiler sees its declarations. A line is a path and one thing that may be there:
 * `lockkeeper Keeper.lock(1).waitMs: number`. `(1)` is an argument, `()` a result, and `<0>` the argument of a generic
 * type, such as an array or a promise.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  API,
  type Checker,
  type Symbol as Declared,
  SignatureKind,
  SymbolFlags,
  type Type,
} from 'typescript/sync'
import { entryPoints } from '../../../scripts/build/package/manifest.js'
import { ROOT } from '../recordings.js'

/**
 * An exported type is described once, under its name, and any other wherever it occurs. With `recorded`, types are described in the same
 * places as there. `directory` is for a temporary file.
 */
export async function librarySurface(directory: string, recorded?: readonly string[]): Promise<string[]> {
  const { name, exports, bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const entries = Object.keys(exports).map((path) => join(name, path))
  const files = entryPoints.map(({ file }) => join(ROOT, file.replace(/\.js$/, '.d.ts')))
  const modules = await Promise.all(entries.map((entry) => import(entry)))
  const project = join(directory, 'tsconfig.json')
  const compilerOptions = { module: 'NodeNext', lib: ['ESNext'], strict: true, types: ['node'] }
  const typeRoots = [join(ROOT, 'node_modules/@types')]
  writeFileSync(project, JSON.stringify({ files, compilerOptions: { ...compilerOptions, typeRoots } }))
  const api = new API({ cwd: directory })
  try {
    const { program, checker } = api.createSnapshot({ openProjects: [project] }).getProjects()[0]!
    const all = files.flatMap((file, k) =>
      checker
        .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)
        .map((symbol) => [`${entries[k]} ${symbol.name}`, symbol, symbol.name in modules[k]] as const),
    )
    const programs = Object.entries(bin).map(([command, path]) => `program ${command}: ${path}`)
    return [...programs, ...new TypeLister(checker, all, recorded).lines]
  } finally {
    api.close()
  }
}

class TypeLister {
  readonly lines: string[] = []
  readonly #checker: Checker
  /** Ids of the types that are described under their own names, and of those on the way to the present path. */
  readonly #described = new Set<number>()
  /** The paths whose members the recording lists. */
  readonly #withMembers: ReadonlySet<string>

  constructor(
    checker: Checker,
    exported: readonly (readonly [name: string, symbol: Declared, isValue: boolean])[],
    recorded: readonly string[] | undefined,
  ) {
    this.#checker = checker
    this.#withMembers = new Set(recorded?.map((line) => line.replace(/\.[^.]*: .*/, '')))
    const roots = exported.flatMap(([name, alias, isValue]) => {
      const symbol = alias.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias
      const type = symbol.flags & SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : undefined
      if (type !== undefined && (recorded?.includes(name) ?? true)) this.#described.add(type.id)
      this.lines.push(name)
      return [
        [name, type],
        [`${name} value`, isValue ? this.#typeOf(symbol) : undefined],
      ] as const
    })
    for (const [path, type] of roots) if (type !== undefined) this.#describe(path, type)
  }

  #typeOf(symbol: Declared): Type {
    return this.#checker.getTypeOfSymbol(symbol)!
  }

  #visit(path: string, type: Type): void {
    if (type.isIntrinsicType() || type.isLiteralType()) return this.#describe(path, type)
    if (this.#described.has(type.id))
      return this.#withMembers.has(path) ? this.#describe(path, type) : this.#mention(path, type)
    this.#described.add(type.id)
    this.#describe(path, type)
    this.#described.delete(type.id)
  }

  /** Without the members of its objects. */
  #mention(path: string, type: Type): void {
    for (const part of type.isUnionType() ? type.getTypes() : [type])
      if (part.isObjectType() || part.isIntersectionType()) this.lines.push(`${path}: object`)
      else this.#describe(path, part)
  }

  #describe(path: string, type: Type): void {
    if (type.isUnionType()) for (const part of type.getTypes()) this.#visit(path, part)
    else if (type.isLiteralType()) this.lines.push(`${path}: ${JSON.stringify(type.value)}`)
    else if (type.isIntrinsicType()) this.lines.push(`${path}: ${type.intrinsicName}`)
    else if (type.isObjectType() || type.isIntersectionType()) this.#describeObject(path, type)
    else this.lines.push(`${path}: generic`)
  }

  #describeObject(path: string, type: Type): void {
    const checker = this.#checker
    this.lines.push(`${path}: object`)
    const target = type.isTypeReference() ? type.getTarget() : type
    const symbol = type.getSymbol()
    const isForeign = symbol !== undefined && !isOurs(symbol) && !symbol.name.startsWith('__')
    if (isForeign || (target !== type && this.#described.has(target.id))) {
      const [first] = type.isTypeReference() ? checker.getTypeArguments(type) : []
      return first && this.#visit(`${path}<0>`, first)
    }
    for (const property of checker.getPropertiesOfType(type)) {
      if (!isOurs(property) || property.name.includes('#')) continue
      const member = `${path}.${property.name.replace(/^__(@\w+)@\d+$/, '$1')}`
      this.#visit(member, this.#typeOf(property))
    }
    for (const kind of [SignatureKind.Call, SignatureKind.Construct])
      for (const signature of checker.getSignaturesOfType(type, kind)) {
        for (const [k, parameter] of signature.getParameters().entries())
          this.#visit(`${path}(${k})`, this.#typeOf(parameter))
        this.#visit(`${path}()`, checker.getReturnTypeOfSignature(signature)!)
      }
  }
}

function isOurs({ declarations }: Declared): boolean {
  return declarations.some(({ path }) => path.includes('/dist/src/') && !path.includes('/node_modules/'))
}
