# Runs one of the higher tiers for another workflow.
name: tier

on:
  workflow_call:
    inputs:
      tier: { type: string, required: true }
      minutes: { type: number, default: 60 }

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    # The tiers install Debian's packages as root, mount file systems, create namespaces, and leave orphaned processes to init.
    container:
      image: node:26-bookworm
      options: --init --privileged --volume /dev:/dev
    steps:
      - uses: actions/checkout@v7
        with:
          # The tests of upgrades build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read the checkout as root
        run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The installers in the checkout notice which of their tools are out of date.
      - uses: actions/cache@v6
        with:
          path: node_modules/.cache
          key: tools-${{ inputs.tier }}-${{ hashFiles('Dockerfile', 'scripts/tools', 'clients/tools', '**/install', '**/go.sum', '**/requirements.txt', '**/pom.xml') }}
      # GitHub sets the variable CI, so a skipped test is a failure.
      - run: scripts/test "$TIER" --install
        env:
          TIER: ${{ inputs.tier }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.tier }}
          path: dist/test-logs
