name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades check out earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          cache: false
      - uses: actions/cache@v4
        with:
          path: ${{ runner.temp }}/tools
          key: tools-${{ hashFiles('e2e/tools/tools.tsv', 'e2e/tools/*/go.*', 'e2e/tools/*/ldflags') }}
          restore-keys: tools-
      # Without root, the suites with containers and network namespaces would be skipped.
      - run: sudo env "PATH=$PATH" CI=true "EDGESTORE_TOOLS=$RUNNER_TEMP/tools" .ci/run
