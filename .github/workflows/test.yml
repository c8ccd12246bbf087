# Builds once on Debian 12, and runs each suite in a job of its own. Each job names its suite, so one that cannot run fails.
# NOT RUN: this file passes actionlint, but has never run on GitHub.
name: test

on:
  push:
    branches: [main]
  pull_request:
  # At night, the suites run their long forms.
  schedule:
    - cron: "23 17 * * *"
  workflow_call:

permissions:
  contents: read

env:
  CARGO_INCREMENTAL: 0

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm
      # A suite that the machine cannot run is not built, so this job has the privileges of the next.
      options: --privileged --init
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      # The build of an earlier commit supplies the outside crates.
      - uses: actions/cache@v4
        with:
          path: |
            /usr/local/cargo/registry
            target/debug
            target/release
          key: build-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}-${{ github.sha }}
          restore-keys: build-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}-
      - run: cargo xtask test --all --no-run
      - name: List the suites
        id: list
        # `containers` needs the runner's own Docker engine, and has a job below.
        run: |
          names=$(cargo xtask test --list | awk '/^[a-z]/ && $1 != "containers" { print "\"" $1 "\"" }' | paste -s -d ,)
          echo "suites=[$names]" >> "$GITHUB_OUTPUT"

  suite:
    needs: build
    name: ${{ matrix.suite }}
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.build.outputs.suites) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 350 || 45 }}
    container:
      image: rust:1.100-bookworm
      # The tests make network namespaces, and cut the power of loop devices, which appear in the host's /dev.
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - uses: actions/cache/restore@v4
        with:
          path: |
            /usr/local/cargo/registry
            target/debug
            target/release
          key: build-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}-${{ github.sha }}
          fail-on-cache-miss: true
      # Cargo compares times, and a new checkout is younger than the build. The cache's key proves that the build is of this commit.
      - name: Date the sources before the build
        run: find . -path ./target -prune -o -path ./.git -prune -o -exec touch --no-dereference --date=2000-01-01 {} +
      - run: cargo xtask test "$SUITE" ${{ github.event_name == 'schedule' && '--long' || '' }}
        env:
          SUITE: ${{ matrix.suite }}

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - run: cargo xtask test containers

  # The suite `macos` only compiles for macOS. This runs the default tests there.
  default-on-macos:
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.100 --component rustfmt && rustup default 1.100
      # The default of 256 open files is too few for the tests with many connections.
      - run: ulimit -n 4096 && cargo xtask test
