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
        os: [ubuntu-24.04]
        node: [20, 22, 24, 26]
        include:
          - { os: macos-15, node: 26 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: test "$(id -u)" != 0
      - run: scripts/quickstart
      - run: scripts/test
        env:
          # With CI set, a skipped test is a failure, and other systems skip the tests that need Linux.
          CI: ${{ runner.os == 'Linux' && 'true' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.os }}-${{ matrix.node }}
          path: dist/test-logs

  tier:
    strategy:
      fail-fast: false
      matrix:
        tier: [cluster, checkers, faults, clients, compatibility, packaging, chaos]
    uses: ./.github/workflows/tier.yml
    with:
      tier: ${{ matrix.tier }}
