name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tier:
    name: ${{ matrix.tier }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        tier: [default, cluster, faults, integrations, clients]
    # The tiers install Debian's packages as root, mount file systems, create namespaces, and leave orphaned processes to init.
    container:
      image: node:20-bookworm
      options: --init --privileged --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read the checkout as root
        run: git config --system --add safe.directory '*'
      - if: matrix.tier == 'integrations' || matrix.tier == 'clients'
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # GitHub sets the variable CI, so a skipped test is a failure.
      - if: matrix.tier == 'default'
        run: scripts/test
      - if: matrix.tier != 'default'
        run: scripts/test ${{ matrix.tier }} --install
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.tier }}
          path: dist/test-logs
