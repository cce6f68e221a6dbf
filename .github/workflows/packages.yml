# Builds the packages for other languages on each platform. This file was never run: see docs/systems.md.
name: packages

on:
  workflow_dispatch:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        # A library needs the glibc that it was built with, so these are the older images.
        runner: [ubuntu-22.04, ubuntu-22.04-arm, macos-latest, windows-latest]
    runs-on: ${{ matrix.runner }}
    defaults:
      run:
        shell: bash
    steps:
      - run: git config --global core.symlinks true && git config --global core.autocrlf false
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 17
      - uses: actions/setup-python@v5
        id: free-threaded
        with:
          python-version: 3.14t
          update-environment: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"

      - name: Python
        env:
          FREE_THREADED: ${{ steps.free-threaded.outputs.python-path }}
        run: |
          pip install -c bindings/python/requirements.txt maturin pytest
          bindings/python/package packages python
          bindings/python/package packages "$FREE_THREADED"
          pip install --no-index --find-links packages idgen-rs
          pytest bindings/python/tests/test_vectors.py bindings/python/tests/test_ids.py
      - name: Node
        run: bindings/node/package packages
      - name: Java
        run: bindings/java/package packages
      - name: C on Linux
        if: runner.os == 'Linux'
        run: |
          bindings/c/install libidgen
          tar -czf packages/libidgen.tar.gz libidgen
      - name: C on other systems
        if: runner.os != 'Linux'
        run: |
          cargo build --locked --release --manifest-path bindings/c/Cargo.toml
          cp bindings/c/include/idgen.h target/release/*idgen_c.* packages

      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: packages
