# Steps that the jobs of test.yml share. Like that workflow, this has not run on GitHub yet.
name: prepare
description: Installs Node and micromamba, and restores the outside test data.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # The script pins the commits, so its hash names the data.
    - uses: actions/cache@v4
      with:
        path: target/data
        key: data-${{ hashFiles('tests/real-input/fetch-data.sh', 'tests/real-input/nezha/*') }}
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        sh tests/real-input/fetch-data.sh
