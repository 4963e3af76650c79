// Notes that the cluster exists when all pods are ready. A majority is not enough, because a first member must start without --join.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, NAMESPACE, RELEASE, KEY } = process.env
const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`

async function call(method, path, body) {
  const token = readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8')
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' }
  const response = await fetch(server + path, { method, headers, body: JSON.stringify(body) })
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`)
  return await response.json()
}

async function isReady() {
  const { metadata, spec, status } = await call(
    'GET',
    `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${RELEASE}`,
  )
  const isCurrent =
    status.observedGeneration === metadata.generation && status.updatedReplicas === spec.replicas
  return isCurrent && status.readyReplicas === spec.replicas
}

process.on('SIGTERM', () => process.exit(143))
while (!(await isReady())) await sleep(2_000)
await call('PATCH', `/api/v1/namespaces/${NAMESPACE}/configmaps/${RELEASE}-created`, {
  data: { [KEY]: 'true' },
})
process.stdout.write('The cluster exists, and nodes with empty volumes will not create another.\n')
