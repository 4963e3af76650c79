name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The two commands of the README. On these runners, the user is not root.
  default:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: test "$(id -u)" != 0
      - run: scripts/quickstart
      - run: scripts/test
        env:
          # With CI set, a skipped test is a failure, and other systems skip the tests that need Linux.
          CI: ${{ runner.os == 'Linux' && 'true' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.os }}
          path: dist/test-logs

  tier:
    strategy:
      fail-fast: false
      matrix:
        tier: [cluster, checkers, faults, clients, compatibility, packaging, chaos]
    uses: ./.github/workflows/tier.yml
    with:
      tier: ${{ matrix.tier }}
