import { EPISODES, setClockWrong } from './episodes.js'
import type { JobHistory } from './history.js'
import { HOUR, MINUTE } from './spans.js'
import { Stage, type StoryOptions } from './stage.js'

/** Three nodes cost several times as much as one, so their stories are shorter. */
const STORY_MS = { oneNode: 4 * HOUR, threeNodes: 1.5 * HOUR }

/** Plays the episodes of one seed, with calm times between them. The same seed and level always give the same histories. */
export async function playStory(options: StoryOptions): Promise<readonly JobHistory[]> {
  const stage = new Stage(options)
  const { random, shared, jobs } = stage
  using cluster = stage.cluster
  const hasClocks = cluster.nodes.ids.length > 1
  stage.trace('cluster', `${cluster.nodes.ids.length} nodes, hosts with a TTL of ${shared.ttlMs} ms`)
  for (const { plan } of jobs) stage.trace(plan.name, JSON.stringify(plan))
  await cluster.startNodes()
  await stage.startMissingHosts()
  const endMs = stage.nowMs + (hasClocks ? STORY_MS.threeNodes : STORY_MS.oneNode)
  await stage.pass(random.between(0, 5 * MINUTE))
  while (stage.nowMs < endMs) {
    const episode = hasClocks && random.chance(0.5) ? setClockWrong : random.pick(EPISODES)
    await episode(stage, random.pick(jobs))
    await stage.pass(random.between(0.2, 1) * random.pick([MINUTE, 5 * MINUTE, 12 * MINUTE]))
    for (const deployment of shared.deployments) deployment.toMs = Math.min(deployment.toMs, stage.nowMs)
  }
  await stage.pass(5 * MINUTE)
  shared.endMs = stage.nowMs
  return jobs
}
