// The hook of kubernetes.yaml. "leader" moves the label to this pod, and "standby" changes only the label of this pod.
import { readFileSync } from 'node:fs'

const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, POD_NAME, PODS, ACCOUNT } = process.env
const LABEL = 'lockkeeper/role'
const namespace = readFileSync(`${ACCOUNT}/namespace`, 'utf8')
const pods = `https://${host.includes(':') ? `[${host}]` : host}:${port}/api/v1/namespaces/${namespace}/pods`

async function call(method, path, body) {
  const token = readFileSync(`${ACCOUNT}/token`, 'utf8')
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' }
  const response = await fetch(pods + path, { method, headers, body: JSON.stringify(body) })
  const isGone = response.status === 404 && body?.metadata.labels[LABEL] === 'standby'
  if (!response.ok && !isGone) throw new Error(`${method} ${path}: ${await response.text()}`)
  return await response.json()
}

function label(pod, role) {
  return call('PATCH', `/${pod}`, { metadata: { labels: { [LABEL]: role } } })
}

const [role] = process.argv.slice(2)
if (role !== 'leader' && role !== 'standby') throw new Error('The argument must be "leader" or "standby".')
if (role === 'leader') {
  if (!PODS) throw new Error('PODS must select the pods of this election, as in app=web.')
  // A leader that was killed or cut off still has the label.
  const { items } = await call('GET', `?labelSelector=${encodeURIComponent(`${PODS},${LABEL}=leader`)}`)
  for (const { metadata } of items) await label(metadata.name, 'standby')
}
await label(POD_NAME, role)
