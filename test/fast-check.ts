// biome-ignore lint/style/noRestrictedImports: all tests get the library from here
import fc from 'fast-check'

// By default, arrays and strings have about ten elements at most, whatever their `maxLength`.
fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true })

export default fc
