# "make docs-site" builds this site.
site_name: kluster
site_description: Multi-node Kubernetes clusters in Docker containers
site_dir: bin/site
strict: true
use_directory_urls: false
hooks: [hack/docs_site.py]
extra_css: [site.css]

extra:
  generator: false
  # Links to files outside docs/ point here.
  source_url: https://github.com/kluster-project/kluster/blob/main/

theme:
  name: material
  font: false
  features: [navigation.sections, search.highlight]
  palette:
  - media: "(prefers-color-scheme: light)"
    scheme: default
    toggle: {icon: material/weather-night, name: Switch to dark mode}
  - media: "(prefers-color-scheme: dark)"
    scheme: slate
    toggle: {icon: material/weather-sunny, name: Switch to light mode}

markdown_extensions:
- pymdownx.highlight
- pymdownx.superfences
- toc:
    permalink: true
    # Use the same anchors as GitHub.
    slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

nav:
- Home: index.md
- Get started:
  - Install: install.md
  - Quick start: quick-start.md
  - Switch from kind: kind.md
  - Podman: podman.md
  - Examples: examples.md
  - Troubleshooting: troubleshooting.md
  - Upgrade kluster: upgrading.md
- Guides:
  - Local development: local-development.md
  - CI: ci.md
  - Private registries: private-registries.md
  - Rehearse a runtime migration: migration.md
  - Compare container runtimes: compare-runtimes.md
  - Run your own components: components.md
  - Debugging: debugging.md
  - Evidence of a failed test: evidence.md
- Go tests:
  - Test an operator: operators.md
  - Cluster pools: pool.md
  - Go API: go-api.md
- Features:
  - Clusters and nodes: clusters.md
  - Networking: networking.md
  - Images and registries: images.md
  - Add-ons: addons.md
  - Prepared clusters: prepare.md
  - Reset a cluster: reset.md
  - Snapshots: snapshots.md
  - Fault injection: faults.md
  - Container runtimes: runtimes.md
  - The verdict on workloads: verdict.md
  - Host devices and GPUs: devices.md
  - e2e tests: e2e.md
  - Node images: node-image.md
  - Nodes as pods: host-cluster.md
  - Scale testing: scale.md
- Reference:
  - Commands: cli/ # hack/docs_site.py lists the pages in this directory
  - Command-line conventions: command-line.md
  - Configuration file: configuration.md
  - Cluster states: states.md
  - Downloads: downloads.md
  - Supported platforms: engines.md
  - Differences from kubeadm: differences.md
  - Security: security.md
  - Performance tuning: performance.md
  - Benchmarks: figures.md
  - Limitations: limits.md
- Contribute:
  - Architecture: architecture.md
  - Stored formats: formats.md
  - Testing: testing.md
  - Releasing: releasing.md
