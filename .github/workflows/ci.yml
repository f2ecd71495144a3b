name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: debian:12
      # Tests need io_uring, loop devices and namespaces, and keep their files in memory.
      options: --init --privileged --shm-size 8g
    steps:
      - name: Install what the next steps need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates libatomic1
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The tests build earlier releases.
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2 # For GCC, CMake, ruff and actionlint.
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: scripts/deps-toolchain /usr/local
      - run: .ci/run
