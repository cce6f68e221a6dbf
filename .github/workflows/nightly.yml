# Runs the second tier of scripts/test and the check of advisories each night, and the thorough form of
# the searches each week. Property tests get the number of the run as their seed.
# This file was checked with actionlint, but never run.
name: nightly

on:
  workflow_dispatch:
    inputs:
      arguments:
        description: arguments of scripts/test
        default: second
  schedule:
    - cron: "17 2 * * *"
    - cron: "47 6 * * 0"

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    # The script installs Debian's packages. Some tests need namespaces and mounts of their own.
    container:
      image: rust:bookworm
      options: --privileged --init
    env:
      PROPTEST_RNG_SEED: ${{ github.run_number }}
      ARGUMENTS: >-
        ${{ inputs.arguments
        || (github.event.schedule == '47 6 * * 0' && '--thorough lease stores lending migrate schemas simulate fuzz')
        || 'second advisories' }}
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 } # the steps shown and released read the last release
      - uses: mamba-org/setup-micromamba@v3
        with: { micromamba-binary-path: /usr/local/bin/micromamba }
      - shell: bash
        run: |
          git config --global --add safe.directory "$PWD"
          read -ra arguments <<<"$ARGUMENTS"
          scripts/test --keep-going "${arguments[@]}"
      - if: ${{ !cancelled() }}
        run: cargo test --locked --no-fail-fast
