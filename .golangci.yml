version: "2"

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errcheck
    - errorlint
    - govet
    - importas
    - ineffassign
    - intrange
    - misspell
    - noctx
    - nolintlint
    - revive
    - staticcheck
    - thelper
    - unconvert
    - unused
    - usetesting
    - wastedassign
  settings:
    depguard:
      rules:
        everywhere:
          deny:
            - {pkg: github.com/pkg/errors, desc: use the standard library}
            - {pkg: github.com/stretchr/testify, desc: use testing and go-cmp}
            - {pkg: io/ioutil, desc: use io and os}
            - {pkg: log$, desc: use log/slog}
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - os.Remove
        - os.RemoveAll
    importas:
      alias:
        - {pkg: github.com/kluster-project/kluster/node-image, alias: nodeimage}
        - {pkg: github.com/google/go-containerregistry/pkg/v1, alias: v1}
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
          arguments: [{allowedPackages: [github.com/onsi/ginkgo/v2, github.com/onsi/gomega, github.com/onsi/gomega/gstruct]}]
        - name: error-naming
        - name: error-return
        - name: errorf
        - name: exported
        - name: indent-error-flow
        - name: package-comments
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: var-declaration
  exclusions:
    generated: strict
    presets: [std-error-handling]

formatters:
  enable: [gofumpt]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

run:
  build-tags: [integration, lint]
  timeout: 10m
