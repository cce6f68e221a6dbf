# Runs `cargo test` and the first tier of scripts/test for each change.
# This file was checked with actionlint, but never run.
name: ci

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The script installs Debian's packages. Some tests need namespaces and mounts of their own.
    container:
      # Warnings are errors, so a new lint must not arrive by itself. The nightly run has the newest Rust.
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 } # the step shown reads the last release
      - uses: mamba-org/setup-micromamba@v3
        with: { micromamba-binary-path: /usr/local/bin/micromamba }
      - shell: bash
        run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy rustfmt
          .ci/run

  # The README's two commands, as a newcomer runs them.
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable --no-self-update
      - run: cargo idgen generate -n 5
      - run: cargo test
      - run: cargo test -p idgen-address -p idgen-lease -p idgen-migrate -p idgen-range -p idgen-server
