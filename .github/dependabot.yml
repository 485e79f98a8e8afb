version: 2
updates:
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule:
      interval: monthly
  - package-ecosystem: gomod
    directories: [/, /e2e/framework, /hack/release, /hack/tools, /hack/tools/ci, /hack/tools/docker]
    schedule:
      interval: monthly
    groups:
      # These modules only compile together at the same version.
      kubernetes:
        patterns: ["k8s.io/*"]
      others:
        patterns: ["*"]
        exclude-patterns: ["k8s.io/*"]
        update-types: [minor, patch]
