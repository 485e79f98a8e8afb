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
  - CI: ci.md
  - Troubleshooting: troubleshooting.md
- Test:
  - Conformance and e2e: e2e.md
  - Container runtimes: runtimes.md
  - Rehearse a migration: migration.md
  - Your own components: components.md
  - Resets, pools and snapshots: reset.md
  - Go tests: operators.md
  - Faults: faults.md
- Clusters:
  - Clusters and nodes: clusters.md
  - Networking: networking.md
  - Storage and add-ons: addons.md
  - Images and registries: images.md
  - Node images and downloads: node-image.md
  - Prepare a cluster: prepare.md
  - Large clusters: host-cluster.md
- Reference:
  - Commands: cli/ # hack/docs_site.py lists the pages in this directory
  - Command-line conventions: command-line.md
  - JSON output: output.md
  - Configuration file: configuration.md
  - Security: security.md
  - Differences from kubeadm: differences.md
  - Benchmarks: figures.md
- Development:
  - Architecture: architecture.md
  - Terms: terms.md
  - Testing and releasing: testing.md
