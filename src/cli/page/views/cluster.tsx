import { hasLeader, isHealthy, type Report, rowsOf } from '../../printing/cluster.js'
import { NODES, summaryOf, warningsOf } from '../../printing/cluster-text.js'
import { healthOf, type NodeHealth } from '../../printing/health.js'
import { printable, type Tone } from '../../printing/table.js'
import { Icon, type IconName } from './icons.js'
import { Badge, sentenceCase } from './marks.js'
import { Panel } from './panel.js'
import { Callout } from './problem.js'
import { Table, withViews } from './table.js'

interface ClusterProps {
  readonly reports: readonly Report[]
}

const UNREACHABLE_REMEDY =
  'Check that the nodes are running, and that this browser can reach their admin ports.'

export function Health({ reports }: ClusterProps) {
  const { text, tone, detail, nodes } = healthOf(reports)
  return (
    <section class="health" aria-label="Health">
      <span class={`tile large ${tone}`}>
        <Icon name={tone === 'good' ? 'good' : 'bad'} />
      </span>
      <div aria-live="polite">
        <h1>{text}</h1>
        <p class="note">
          {printable(detail)} {printable(summaryParts(reports).leader)}
        </p>
      </div>
      <ul class="node-chips">
        {nodes.map((node) => (
          <li key={node.address} class={toneOf(node, reports)}>
            <Icon name={iconOf(node, reports)} />
            <strong>Node {NODES[0]!.cell(node)}</strong>
            <span>{sentenceCase(printable(node.role))}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}

export function HealthLink({ reports }: ClusterProps) {
  const health = healthOf(reports)
  return (
    <a class="end" href="#/nodes" aria-label={`Cluster: ${health.text}`}>
      <Badge of={health} icon={health.tone === 'good' ? 'good' : 'bad'} />
    </a>
  )
}

/** Shows the cluster's problems and their remedies, if any. */
export function Advice({ reports }: ClusterProps) {
  const { advice } = summaryParts(reports)
  const warnings = warningsOf(reports, rowsOf(reports))
  const textOf = (lines: readonly string[]): string => lines.map(printable).join('\n')
  return (
    <>
      {advice.length > 0 && <Callout tone={healthOf(reports).tone}>{textOf(advice)}</Callout>}
      {warnings.length > 0 && <Callout tone="warning">{textOf(warnings)}</Callout>}
    </>
  )
}

/** Splits the cluster summary into the line that names a healthy cluster's leader, and the advice. */
function summaryParts(reports: readonly Report[]): { leader: string; advice: string[] } {
  const lines = summaryOf(reports, rowsOf(reports), UNREACHABLE_REMEDY).split('\n')
  const works = isHealthy(reports)
  return works ? { leader: lines[0]!, advice: lines.slice(1) } : { leader: '', advice: lines }
}

export function NodeTable({ reports }: ClusterProps) {
  const columns = withViews<NodeHealth>(NODES, {
    ROLE: (node) => (
      <Badge of={{ text: node.role, tone: toneOf(node, reports) }} icon={iconOf(node, reports)} />
    ),
  })
  return (
    <Panel title="Nodes" aside={<p class="note">Free space is what is left above the reserve.</p>}>
      <Table
        caption="Nodes"
        class="nodes"
        columns={columns}
        rows={healthOf(reports).nodes}
        keyOf={({ id, address }) => `${id} ${address}`}
      />
    </Panel>
  )
}

function toneOf({ role, isUp }: NodeHealth, reports: readonly Report[]): Tone {
  if (!isUp) return 'bad'
  if (role === 'leader') return 'busy'
  return role === 'follower' && hasLeader(reports) ? 'good' : 'quiet'
}

/** A running node gets a check mark only if there is a leader, because otherwise it serves nobody. */
function iconOf({ role, isUp }: NodeHealth, reports: readonly Report[]): IconName {
  if (role === 'leader') return 'election'
  if (!isUp) return 'bad'
  return hasLeader(reports) ? 'good' : 'quiet'
}
