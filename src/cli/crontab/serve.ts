import type { ScheduledCommand } from '../jobs/schedule/scheduled-command.js'
import { ScheduleService } from '../jobs/schedule/service.js'
import { LabelledOutput } from '../jobs/wrapper/labelled-output.js'
import { SharedOutput } from '../jobs/wrapper/shared-output.js'
import { withSession } from '../sessions/session.js'
import type { CrontabJob } from './crontab.js'
import { settingOf } from './job-setting.js'

interface CrontabService {
  readonly addresses: readonly string[]
  readonly ttl: number
  readonly label: string
  readonly finishMs: number
}

/** Offers to run all jobs until a signal arrives. Resolves with the exit code. */
export async function serveCrontab(jobs: readonly CrontabJob[], service: CrontabService): Promise<number> {
  const { addresses, ttl, finishMs } = service
  const output = new SharedOutput()
  const commands = jobs.map((job) => toCommand(job, service, output))
  // Ignore these signals, which would end the service. They can't be forwarded, because they name no job.
  for (const signal of ['SIGUSR2', 'SIGALRM']) process.on(signal, () => {})
  const request = { addresses, ttl, command: [], target: 'the cluster', lazy: true }
  try {
    return await withSession(request, (session) =>
      new ScheduleService(session, finishMs, output.print).serve(commands),
    )
  } finally {
    await output.flush()
  }
}

function toCommand(job: CrontabJob, { ttl, label }: CrontabService, output: SharedOutput): ScheduledCommand {
  const { name, cron, timeZone, command, input } = job
  const { maxHold: maxHoldMs, atLeast: atLeastMs = 0, ...stopping } = job.flags
  const { shell, directory, variables } = settingOf(job)
  return {
    offer: { name, label, cron, timeZone, atLeastMs },
    maxHoldMs,
    job: {
      ...stopping,
      ttl,
      awaitsBackground: true,
      command: [shell, '-c', command],
      variables,
      isolation: { directory, input, output: new LabelledOutput(output, name) },
    },
  }
}
