import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { parse } from 'yaml'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { version } from '../../../src/platform/version.js'
import { runCli } from '../../support/harness/cli.js'

const read = (path: string): string => readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8')

describe('the version', () => {
  it('is alone on the stdout of --version, and format and feature level are on stderr', async () => {
    assert.deepEqual(await runCli(['--version']), {
      code: 0,
      stdout: `${version}\n`,
      stderr: `format 1, feature level ${FEATURE_LEVEL}\nFormats: records 1, data directory 2\n`,
    })
  })

  it('is that of the chart and its image, and the newest in the changelog', () => {
    const chart = parse(read('cluster-configs/helm/Chart.yaml'))
    const { image } = parse(read('cluster-configs/helm/values.yaml'))
    const newest = /^## ([\d.]+)/m.exec(read('CHANGELOG.md'))?.[1]
    assert.deepEqual([chart.version, chart.appVersion, image.tag, newest], Array(4).fill(version))
  })
})
