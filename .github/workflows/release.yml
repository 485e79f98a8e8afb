name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/test.yml

  binaries:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    outputs:
      images: ${{ steps.publisher.outputs.images }}
      kubernetes: ${{ steps.versions.outputs.kubernetes }} # the first is the default
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - name: Check who publishes the release
        id: publisher
        run: |
          images=$(hack/release/publisher.sh "$GITHUB_REPOSITORY")
          echo "images=$images" >>"$GITHUB_OUTPUT"
      - run: make release
        env:
          IMAGES: ${{ steps.publisher.outputs.images }}
      - name: List the Kubernetes versions
        id: versions
        shell: bash
        run: |
          tar -xzf dist/kluster_Linux_x86_64.tar.gz bin/kluster
          bin/kluster get versions -o name | jq -Rnr '"kubernetes=\([inputs])"' >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with: {name: dist, path: dist, if-no-files-found: error}

  # Only the default version's images block the release. kluster assembles an image that is not published.
  images:
    needs: binaries
    continue-on-error: ${{ matrix.kubernetes != fromJSON(needs.binaries.outputs.kubernetes)[0] }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        kubernetes: ${{ fromJSON(needs.binaries.outputs.kubernetes) }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - name: Log in to ghcr.io
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: make release-images
        env:
          IMAGES: ${{ needs.binaries.outputs.images }}
          VERSIONS: ${{ matrix.kubernetes }}

  index:
    needs: [binaries, images]
    if: ${{ !contains(github.ref_name, '-') }} # a prerelease does not move the plain version tags
    continue-on-error: ${{ matrix.kubernetes != fromJSON(needs.binaries.outputs.kubernetes)[0] }}
    strategy:
      fail-fast: false
      matrix:
        kubernetes: ${{ fromJSON(needs.binaries.outputs.kubernetes) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: {persist-credentials: false}
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - name: Log in to ghcr.io
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: make release-index
        env:
          IMAGES: ${{ needs.binaries.outputs.images }}
          VERSIONS: ${{ matrix.kubernetes }}

  publish:
    needs: images
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --generate-notes --prerelease="$PRERELEASE"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
