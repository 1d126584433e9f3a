name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: golang:1.27-bookworm # Debian 12; .ci/run installs the services
      options: --init # reaps the servers that tests kill
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the readability check compares with an earlier commit
          persist-credentials: false
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      - run: |
          curl -fsS https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xz -C /opt
          echo /opt/apache-maven-3.10.3/bin >>"$GITHUB_PATH"
      - uses: actions/setup-node@v6
        with: {node-version: 26}
      - uses: actions/setup-python@v6
        with: {python-version-file: .python-version}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
