# The full run. It draws new seeds for the property tests and the simulation. A failure prints its seed.
name: soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    uses: ./.github/workflows/tier.yml
    with:
      tier: all
      minutes: 350
