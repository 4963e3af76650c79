/** `npm run site` */
import { resolve } from 'node:path'
import { own } from '../../build/package/manifest.js'
import { buildSite } from './site.js'

buildSite({ version: own.version, home: own.homepage }, resolve('dist/site'))
console.log(
  'The manual is in dist/site. To read it: python3 -m http.server --bind 127.0.0.1 --directory dist/site',
)
