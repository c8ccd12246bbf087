# Steps that the jobs of test.yml share. Like that workflow, this has not run on GitHub yet.
name: prepare
description: Installs Node, Java, Maven, Go, Python and micromamba, and restores the outside test data.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # The builds of actions/setup-python are for Ubuntu, and the jobs run on Debian 12. Only python3 goes on the path, so that the
    # environment's other programs do not hide the system's.
    - name: Install Python
      shell: bash
      run: |
        micromamba create --yes --quiet --prefix /opt/python --override-channels --channel conda-forge python=3.15
        ln --symbolic /opt/python/bin/python3 /usr/local/bin/python3
    - name: Install Maven
      shell: bash
      working-directory: /opt
      env:
        VERSION: 3.10.3
        SHA256: b1700e1b386c37af31b844749c33b478b7074646af6bd7f399eede47538176a1
      run: |
        curl --fail --silent --show-error --location --output maven.tar.gz \
          "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$VERSION/apache-maven-$VERSION-bin.tar.gz"
        echo "$SHA256  maven.tar.gz" | sha256sum --check
        tar --extract --file maven.tar.gz
        echo "/opt/apache-maven-$VERSION/bin" >> "$GITHUB_PATH"
    # The script pins the commits, so its hash names the data.
    - uses: actions/cache@v4
      with:
        path: target/data
        key: data-${{ hashFiles('tests/real-input/fetch-data.sh', 'tests/real-input/nezha/*') }}
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        sh tests/real-input/fetch-data.sh
