import { CLIENTS } from '../../../scripts/cluster/client-tools.js'
import { shell } from '../../clients/tools.js'

const SCRIPTS = {
  python: 'PYTHONPATH=python/src python "$SURFACE.py"',
  go: 'cd go && go run "$SURFACE.go" $(go list ./... | grep -v /internal/)',
}

/** Lists what programs can use of a client library in the folder `clients`, one fact in each line. */
export async function clientSurface(language: keyof typeof SCRIPTS, clients = CLIENTS): Promise<string[]> {
  const output = await shell(SCRIPTS[language], { SURFACE: `${CLIENTS}/surface/surface` }, clients)
  return [...new Set(output.trim().split('\n'))].sort()
}
