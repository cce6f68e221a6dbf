# Builds all packages, tries them on the real systems, and makes a release for a tag.
# This file was checked with actionlint, but never run: see docs/reference/systems.md.
name: packages

on:
  workflow_dispatch:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - uses: actions/setup-python@v7
        with: { python-version: "3.15" }
      - if: github.ref_type == 'tag'
        run: grep "^version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: |
          rustup update stable --no-self-update
          scripts/release version --check
          sudo apt-get update && sudo apt-get install -y binutils-aarch64-linux-gnu
          rustup target add {x86_64,aarch64}-{unknown-linux-{gnu,musl},apple-darwin} x86_64-pc-windows-gnu
          scripts/package --all
      - uses: actions/upload-artifact@v7
        with: { name: dist, path: target/package/all }

  try:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, platform: linux-x64 x86_64-unknown-linux-gnu }
          - { runner: ubuntu-24.04-arm, platform: linux-arm64 aarch64-unknown-linux-gnu }
          - { runner: ubuntu-24.04, platform: linux-x64-musl x86_64-unknown-linux-musl }
          - { runner: ubuntu-24.04-arm, platform: linux-arm64-musl aarch64-unknown-linux-musl }
          - { runner: windows-latest, platform: win32-x64 x86_64-pc-windows-gnu }
          - { runner: macos-latest, platform: darwin-arm64 aarch64-apple-darwin }
          - { runner: macos-15-intel, platform: darwin-x64 x86_64-apple-darwin }
    runs-on: ${{ matrix.runner }}
    env:
      TRIAL: python scripts/platforms/trial.py dist ${{ matrix.platform }} cc=gcc python=python node=node java=java
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: { name: dist, path: dist }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - uses: actions/setup-python@v7
        with: { python-version: "3.15" }
      - name: Start Redis, which does not run on Windows
        if: runner.os != 'Windows'
        run: |
          if [[ $RUNNER_OS == macOS ]]; then
            brew install redis && redis-server --bind 127.0.0.1 --daemonize yes
          else
            docker run --detach --publish 127.0.0.1:6379:6379 redis
          fi
          echo IDGEN_TEST_REDIS=redis://127.0.0.1 >>"$GITHUB_ENV"
      - if: ${{ !endsWith(matrix.platform, 'musl') }}
        run: sh -c "$TRIAL"
      - if: endsWith(matrix.platform, 'musl')
        run: >-
          docker run --network host --env IDGEN_TEST_REDIS --volume "$PWD:/idgen" --workdir /idgen python:3.15-alpine
          sh -c "apk add gcc musl-dev nodejs-current npm openjdk25-jdk tzdata && $TRIAL"

  release:
    if: github.ref_type == 'tag'
    needs: try
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with: { name: dist, path: dist }
      - env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag --notes "See CHANGELOG.md."
