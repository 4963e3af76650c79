import { delimiter, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

export const CLIENTS = fileURLToPath(new URL('../../../clients', import.meta.url))
/** `clients/install` fills this directory. */
export const CLIENT_TOOLS = join(CLIENTS, '../node_modules/.cache/clients')
/** `clients/java/build` fills this directory. */
export const JAVA_TOOLS = join(CLIENT_TOOLS, '../java')
const GOPATH = `${CLIENT_TOOLS}-go`

/** With these variables, Go and Python use the libraries of this checkout, need no network, and leave nothing next to the sources. */
export const CLIENTS_ENVIRONMENT = {
  PATH: join(CLIENT_TOOLS, 'bin') + delimiter + process.env.PATH,
  GOPATH,
  GOMODCACHE: join(GOPATH, 'pkg/mod'),
  GOCACHE: join(GOPATH, 'build'),
  GOFLAGS: '-modcacherw -buildvcs=false',
  GOPROXY: pathToFileURL(join(GOPATH, 'pkg/mod/cache/download')).href,
  GONOSUMDB: '*',
  GORACE: 'halt_on_error=1',
  STATICCHECK_CACHE: join(GOPATH, 'staticcheck'),
  PYTHONPATH: join(CLIENTS, 'python/src'),
  PYTHONPYCACHEPREFIX: join(CLIENT_TOOLS, 'bytecode'),
  PYTHONDONTWRITEBYTECODE: '',
  MYPY_CACHE_DIR: join(CLIENT_TOOLS, 'mypy'),
  RUFF_NO_CACHE: 'true',
  PIP_NO_INDEX: '1',
  PIP_NO_CACHE_DIR: '1',
  PIP_FIND_LINKS: pathToFileURL(join(CLIENT_TOOLS, 'wheels')).href,
}
