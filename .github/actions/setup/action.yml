name: Set up the tests
description: Installs Go, and restores the compiled Kubernetes binaries to /var/cache/kluster.
outputs:
  cache-hit:
    description: '"true" if the cached binaries match this commit'
    value: ${{ steps.cache.outputs.cache-hit }}
  cache-key:
    description: The key to save the binaries under
    value: ${{ steps.cache.outputs.cache-primary-key }}
runs:
  using: composite
  steps:
    - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
      id: go
      with: {go-version: "1.26", check-latest: true, cache: false}
    - name: Free disk space for compiling Kubernetes
      shell: bash
      run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
    # kluster names each build output after its inputs, so it can reuse parts of an older cache.
    - uses: actions/cache/restore@8b402f58fbc84540c8b491a91e594a4576fec3d7 # v5.0.2
      id: cache
      with:
        path: /tmp/kluster-cache.tar
        key: kluster-${{ runner.arch }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('configs/**', 'node-image/**', 'e2e/plan/**') }}
        restore-keys: kluster-${{ runner.arch }}-${{ steps.go.outputs.go-version }}-
    # The cache is an archive because its files belong to root, and the cache action does not run as root.
    - name: Unpack the cache
      shell: bash
      run: |
        sudo mkdir -p /var/cache/kluster
        if [[ -e /tmp/kluster-cache.tar ]]; then
          sudo tar -C /var/cache/kluster -xf /tmp/kluster-cache.tar
          rm /tmp/kluster-cache.tar
        fi
