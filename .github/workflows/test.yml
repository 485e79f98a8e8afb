name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1" # the release level and the tests outside it; also, upstream's servers and the vulnerability database change without a commit
  workflow_dispatch:
  workflow_call: # from the release workflow, for a tag

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# A release needs the levels and the scan. For a tag, the jobs with "continue-on-error" only report.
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

  # It also fills the cache for later runs, when the binaries' inputs have changed.
  change-level:
    needs: quick
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 210
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false, fetch-depth: 0} # with the previous release
      - uses: ./.github/actions/setup
        id: setup
      - run: sudo env "PATH=$PATH" KLUSTER_CACHE=/var/cache/kluster .ci/run test-change
      - if: ${{ !cancelled() && steps.setup.outputs.cache-hit != 'true' }}
        run: sudo tar -C /var/cache/kluster -cf /tmp/kluster-cache.tar steps
      - if: ${{ !cancelled() && steps.setup.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@8b402f58fbc84540c8b491a91e594a4576fec3d7 # v5.0.2
        with:
          path: /tmp/kluster-cache.tar
          key: ${{ steps.setup.outputs.cache-key }}
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: times-${{ matrix.runner }}
          path: bin/test-results/*.tsv

  # The README's two commands, as an ordinary user without caches.
  readme:
    continue-on-error: ${{ github.ref_type == 'tag' }}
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
    continue-on-error: ${{ github.ref_type == 'tag' }}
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

  plan:
    if: github.ref_type == 'tag' || github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      shards: ${{ steps.list.outputs.shards }}
      by-name: ${{ steps.list.outputs.by-name }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - id: list
        shell: bash
        run: |
          for list in shards by-name; do
            go run ./hack/testrun "$list" | jq -Rnr --arg list "$list" '"\($list)=\([inputs])"' >>"$GITHUB_OUTPUT"
          done

  release-level:
    needs: [change-level, plan]
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.plan.outputs.shards) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 210
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false, fetch-depth: 0} # with the previous release
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" KLUSTER_CACHE=/var/cache/kluster .ci/run test-release "SHARD=$PART"
        env:
          PART: ${{ matrix.shard }}
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: times-release-${{ strategy.job-index }}
          path: bin/test-results/*.tsv

  by-name:
    if: github.ref_type != 'tag'
    needs: [change-level, plan]
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.plan.outputs.by-name) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false, fetch-depth: 0} # with the previous release
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" KLUSTER_CACHE=/var/cache/kluster .ci/run suite "NAME=$SUITE"
        env:
          SUITE: ${{ matrix.suite }}

  upstream:
    continue-on-error: ${{ github.ref_type == 'tag' }}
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
    continue-on-error: ${{ github.ref_type == 'tag' }}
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
