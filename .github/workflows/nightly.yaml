name: Nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long-suites:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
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
          key:
            nightly-${{ matrix.part }}-${{ hashFiles('e2e/tools/tools.tsv', 'e2e/tools/*/go.*',
            'e2e/tools/*/ldflags') }}
          restore-keys: tools-
      - run: npm ci
      # Without root, the suites with containers and network namespaces would be skipped.
      - run:
          sudo env "PATH=$PATH" CI=true "EDGESTORE_TOOLS=$RUNNER_TEMP/tools" npm run e2e -- --part ${{
          matrix.part }}/${{ strategy.job-total }}

  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm ci
      # Each night has other seeds.
      - run: npm run simulate -- --seeds 5000 --from $((GITHUB_RUN_NUMBER * 5000)) --jobs 4
