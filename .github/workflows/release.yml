# For a tag such as v0.1.0: tests, builds twice, proves, and makes a draft that a maintainer publishes. It pushes no image.
# NOT RUN: this file passes actionlint, but has never run on GitHub.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      # Debian moves an old release, which the proof needs, to its archive.
      OUTRIGGER_DEBIAN_MIRRORS: https://deb.debian.org/debian https://deb.debian.org/debian-security https://archive.debian.org/debian
    container:
      image: rust:1.100-bookworm
      # The proof mounts its roots.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Prepare
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          grep --quiet --line-regexp --fixed-strings "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml || { echo "the tag is not the version in Cargo.toml"; exit 1; }
          apt-get update
          apt-get install --yes --no-install-recommends python3-venv debootstrap skopeo umoci qemu-user-static iproute2 procps
      # The job `test` runs every suite on other machines, and the draft waits for it.
      - run: cargo xtask release --allow-untested --twice --out target/packages/tagged
      - name: Prove, with an upgrade to a build that calls itself newer
        run: |
          cargo xtask release --allow-untested --version 999.0.0 --out target/packages/newer
          cargo xtask release prove --from target/packages/tagged --next target/packages/newer
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/packages/tagged
          if-no-files-found: error

  draft:
    needs: [test, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      - name: Make the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --draft --title "Outrigger ${GITHUB_REF_NAME#v}" --notes "See CHANGELOG.md." ./*
