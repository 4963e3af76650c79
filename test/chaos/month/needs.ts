import { NO_TOOLS } from '../../clients/tools.js'
import { NO_POSTGRES } from '../../compatibility/guards/database-server.js'
import { NO_PROMETHEUS } from '../../packaging/monitoring/prometheus.js'
import { needs, needsLinux } from '../../support/needs.js'

/** Why a month cannot run here, as a reason to skip a test; false if it can. */
export const NO_MONTH = needsLinux('/proc') || NO_TOOLS || NO_POSTGRES || needs('psql') || NO_PROMETHEUS
