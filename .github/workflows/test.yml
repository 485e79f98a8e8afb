name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1" # the long specs; also, upstream's servers and the vulnerability database change without a commit
  workflow_dispatch:
  workflow_call: # from the release workflow

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Reports the most common mistakes before any job creates a cluster. It runs as an ordinary user.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache-dependency-path: "**/go.sum"}
      - run: make --keep-going unit lint

  # Compiles Kubernetes once for all the jobs below, and only when its inputs have changed.
  binaries:
    needs: quick
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: ./.github/actions/setup
        id: setup
      - if: steps.setup.outputs.cache-hit != 'true'
        run: |
          sudo env "PATH=$PATH" KLUSTER_CACHE=/var/cache/kluster make suite NAME=smoke
          sudo tar -C /var/cache/kluster -cf /tmp/kluster-cache.tar steps
      - if: steps.setup.outputs.cache-hit != 'true'
        uses: actions/cache/save@8b402f58fbc84540c8b491a91e594a4576fec3d7 # v5.0.2
        with:
          path: /tmp/kluster-cache.tar
          key: ${{ steps.setup.outputs.cache-key }}

  test-all:
    needs: binaries
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        shard: [1, 2, 3, 4]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" KLUSTER_CACHE=/var/cache/kluster .ci/run test-all SHARD=${{ matrix.shard }}/4
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: times-${{ matrix.runner }}-${{ matrix.shard }}
          path: bin/test-results/times.tsv

  # The README's two commands, as an ordinary user without caches.
  readme:
    needs: quick
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - run: make cluster
      - run: make test

  client:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - run: hack/client-test.sh
        shell: bash

  long-suites:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - id: list
        run: echo "names=$(go run ./hack/testrun list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  long:
    needs: [binaries, long-suites]
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.long-suites.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" KLUSTER_CACHE=/var/cache/kluster .ci/run suite "NAME=$SUITE" "ARGS=$ARGS"
        env:
          SUITE: ${{ matrix.suite }}
          # The whole crash matrix takes longer than a job may run.
          ARGS: ${{ matrix.suite == 'crashes' && '-every 5' || '' }}

  upstream:
    needs: quick
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - run: make upstream
      - if: failure()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: smoke-${{ matrix.runner }}
          path: bin/e2e-upstream

  docs-site:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - run: sudo make docs-site

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - run: make vulncheck
