# Runs CI on Debian 12, and the default tests on macOS. This file passes actionlint, and has not run on GitHub yet.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: rust:1.95-bookworm
      # The tests make network namespaces, and cut the power of loop devices.
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
        env:
          # For a new tag this is no commit, so all suites run.
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}

  # Not run yet. From Linux, `cargo xtask test macos` checks that the code compiles.
  macos:
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.95 --component rustfmt && rustup default 1.95
      # The default of 256 open files is too few for the tests with many connections.
      - run: ulimit -n 4096 && cargo xtask test
