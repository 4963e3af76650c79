# The full run. It draws new seeds for the property tests and the simulation. A failure prints its seed.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/tier.yml
    with:
      tier: full
      minutes: 350
