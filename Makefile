# kluster: "make cluster" creates a cluster, and "make test" runs the tests.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
# "test" must install its dependencies before the tests run, even with make -j.
.NOTPARALLEL:

# Use the same flags for every build, including tests and node images, so that they share the Go
# build cache.
export GOFLAGS += -buildvcs=false -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
# "make lint" vets the source. Vetting in "go test" too would analyze every dependency again.
GOFLAGS += -vet=off
# Tests never contact upstream servers. They build from source or download from a local test server.
TESTS := test unit integration integration-all framework smoke conformance chaos crashes pods snapshots offline readme vm engine-restarts downloads versions ecosystem release-test bench bench-reset resets components bench-components podman
$(TESTS): export KLUSTER_UPSTREAM ?= off
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)
COMMIT := $(shell git rev-parse HEAD 2>/dev/null)
CLI := github.com/kluster-project/kluster/internal/cli
KLUSTER := bin/kluster

# Ginkgo label filter for "make integration".
LABELS ?= !long
# Go compiler flags for "make build". For a debugger: GCFLAGS='all=-N -l'.
GCFLAGS ?= all=-dwarf=false
# Go linker flags and output directory for "make build".
LDFLAGS ?=
BIN ?= bin
# Go build overlay for "make build". hack/carry writes one that embeds the in-node binaries.
OVERLAY ?=
# "make install" installs to $(PREFIX)/bin.
PREFIX ?= $(shell test -w /usr/local/bin && echo /usr/local || echo $(HOME)/.local)
# Number of nodes for "make cluster".
NODES ?= 3
# Extra "kluster e2e run" flags for "make conformance".
E2E ?=
# Ginkgo flags for "make chaos".
CHAOS ?=
# Flags for "make crashes". -every N runs every Nth case.
CRASHES ?=
# Flags for "make resets".
RESETS ?=
# If empty, "make bench" does not measure resets.
BENCH_RESET ?= 1
# For "make bench": cluster shapes, rounds, and optional older kluster and kind binaries to compare.
SHAPES ?= 1 1+2 3 3+3
ROUNDS ?= 3
BEFORE ?=
KIND ?=
KIND_IMAGE ?=
# Scenarios that "make vm" runs, in order (see hack/vm/vm.sh).
VM ?= root user ha
# Time per fuzz test for "make fuzz".
FUZZTIME ?= 10s
# Vulnerability database for "make vulncheck".
VULNDB ?= https://vuln.go.dev
# If 1, unit tests that need Docker fail instead of skipping when it is unavailable.
KLUSTER_REQUIRE_ENGINE ?= 1

# Builds tests and linters with the faster compiler used for node images (KLUSTER_STOCK_COMPILER=1 disables it).
QUICKGO := bin/quickgo
$(TESTS): $(QUICKGO)

# Runs specs against real clusters.
SPECS = KLUSTER_INTEGRATION=1 KLUSTER_BIN=$(CURDIR)/$(KLUSTER) $(QUICKGO) go test -count=1
# $(call suite,NAME) runs all specs in e2e/suites/NAME.
suite = $(SPECS) -v -timeout 120m ./e2e/suites/$(1) -ginkgo.v

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: cluster
cluster: build engine ## create a three-node cluster (needs Go, git, and either Docker or root on Debian or Ubuntu)
	KLUSTER=$(KLUSTER) hack/cluster.sh $(NODES)
	$(KLUSTER) kubectl --cluster kluster --save bin/kubectl
	@echo "next: $(KLUSTER) kubectl --cluster kluster -- get nodes"

.PHONY: test
test: tools unit lint integration framework smoke ## install the test dependencies and run the tests and linters

.PHONY: build
build: ## build bin/kluster
	go build $(if $(OVERLAY),-overlay='$(OVERLAY)') -gcflags='$(GCFLAGS)' -ldflags '$(LDFLAGS) -X $(CLI).version=$(VERSION) -X $(CLI).commit=$(COMMIT)' -o $(BIN)/ ./cmd/kluster

$(QUICKGO): $(wildcard hack/quickgo/*.go internal/base/quickgo/*.go)
	GOOS= GOARCH= go build -o bin/ ./hack/quickgo

.PHONY: install
install: build ## install kluster to PREFIX/bin (default: /usr/local if writable, otherwise ~/.local)
	@mkdir -p $(PREFIX)/bin
	@install -m 755 $(KLUSTER) $(PREFIX)/bin/kluster
	@case ":$$PATH:" in *:$(PREFIX)/bin:*) ;; *) note=", which is not on your PATH" ;; esac; \
		echo "kluster is in $(PREFIX)/bin$${note:-}"

.PHONY: release
release: ## build release archives and packages for HEAD's tag in dist/ (see docs/releasing.md)
	hack/need.sh jq=jq
	hack/release/release.sh

.PHONY: release-images
release-images: build engine ## build this architecture's node images for Kubernetes VERSIONS in dist/ and push them to IMAGES
	hack/need.sh jq=jq
	VERSION=$(VERSION) hack/release/images.sh

.PHONY: release-index
release-index: ## publish multi-arch IMAGES:VERSION indexes for Kubernetes VERSIONS, after release-images
	hack/release/index.sh

.PHONY: release-test
release-test: ## build a release from HEAD and test it, including on a minimal Debian (needs root)
	hack/need.sh jq=jq mmdebstrap=mmdebstrap /usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring curl=curl
	go test -C hack/release -count=1 -timeout 60m ./...

.PHONY: tools
tools: build engine ## install the test dependencies: a C compiler, Docker and command-line tools
	hack/need.sh gcc=gcc /usr/include/stdlib.h=libc6-dev jq=jq curl=curl ip=iproute2 pgrep=procps 'docker=docker-cli|docker.io'
	hack/need.sh --optional "some unit tests will be skipped" haproxy=haproxy nft=nftables
	hack/need.sh --optional "e2e reports will not be tested in a browser" 'chromium-headless-shell=chromium-headless-shell|chromium' || echo "note: no browser: tests that need one are skipped" >&2

.PHONY: source-tools
source-tools: ## install the tools to build node images from source (Debian or Ubuntu)
ifneq ($(wildcard /usr/bin/apt-get),)
	hack/need.sh --optional "node images cannot be built from source" mmdebstrap=mmdebstrap /usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring newuidmap=uidmap
endif

.PHONY: engine
engine: build source-tools ## check for Docker; install and start it if root on Debian or Ubuntu
	KLUSTER=$(KLUSTER) hack/engine.sh

.PHONY: unit
# By default the race detector sleeps for a second whenever a process exits, and the tests start hundreds.
unit: export GORACE ?= atexit_sleep_ms=0
unit: ## run the unit tests with the race detector (KLUSTER_REQUIRE_ENGINE=0 to run without Docker)
	KLUSTER_REQUIRE_ENGINE=$(KLUSTER_REQUIRE_ENGINE) CGO_ENABLED=1 $(QUICKGO) go test -race -timeout 15m $$(go list ./... | grep -v /e2e/suites/)

.PHONY: fuzz
fuzz: ## run each fuzz test for FUZZTIME
	git grep -Eo '^func Fuzz\w+' -- '*_test.go' | while IFS=': ' read -r file _ name; do \
		go test "./$${file%/*}" -run='^$$' -fuzz="^$$name\$$" -fuzztime=$(FUZZTIME) </dev/null; \
	done

.PHONY: lint
lint: bin/golangci-lint bin/actionlint $(QUICKGO) ## run the linters, cross-compile for macOS and Windows, and check backward compatibility
	for module in . e2e/framework hack/release; do \
		(cd $$module && $(CURDIR)/$(QUICKGO) $(CURDIR)/bin/golangci-lint run ./...) || exit; \
	done
	bin/actionlint
	$(QUICKGO) go test ./internal/testing/archtest -run "OtherSystems|Released" # run here because they are slow under the race detector

bin/golangci-lint: hack/tools/go.mod hack/tools/go.sum | $(QUICKGO)
	$(QUICKGO) go build -C hack/tools -o $(CURDIR)/bin/ github.com/golangci/golangci-lint/v2/cmd/golangci-lint

bin/actionlint bin/govulncheck: hack/tools/ci/go.mod hack/tools/ci/go.sum | $(QUICKGO)
	$(QUICKGO) go build -C hack/tools/ci -o $(CURDIR)/bin/ $$(go list -C hack/tools/ci tool | grep /$(@F)$$)

.PHONY: vulncheck
vulncheck: bin/govulncheck ## scan for known vulnerabilities (needs internet access)
	bin/govulncheck -db $(VULNDB) ./...

# The suites run one at a time, because they share the local registry and some check the whole engine.
.PHONY: integration
integration: build ## run the integration specs against real clusters (LABELS= for all)
	$(KLUSTER) build node-image
	$(SPECS) -p 1 -timeout 60m ./e2e/suites/... -ginkgo.label-filter='$(LABELS)'

.PHONY: framework
framework: build ## test the sigs.k8s.io/e2e-framework provider module
	KLUSTER_BIN=$(CURDIR)/$(KLUSTER) $(CURDIR)/$(QUICKGO) go test -C e2e/framework -count=1 ./...

.PHONY: integration-all
integration-all: ## run all integration specs, including the long ones
	$(MAKE) integration LABELS=

.PHONY: smoke
smoke: build ## run a few Kubernetes conformance specs on a temporary cluster
	rm -rf bin/e2e-smoke
	$(KLUSTER) build node-image --conformance # do not reuse an image from an older checkout
	$(KLUSTER) e2e run --suite smoke --create --report-dir bin/e2e-smoke

.PHONY: upstream
upstream: ## run the smoke suite on upstream downloads; fails if anything is compiled (needs internet access)
	go run ./hack/carry -o bin/carry -arch $$(go env GOARCH)
	$(MAKE) engine OVERLAY=bin/carry/overlay.json
	KLUSTER=$(KLUSTER) hack/upstream.sh

.PHONY: conformance
conformance: build engine ## run the Kubernetes conformance suite (pass flags with E2E='--clusters 2')
	$(KLUSTER) e2e run --suite conformance --create --report-dir bin/e2e-conformance-$$(date +%Y%m%d-%H%M%S) $(E2E)

.PHONY: chaos
chaos: build engine ## inject every kind of fault and write the results to bin/chaos.md (CHAOS='-ginkgo.focus kill')
	$(KLUSTER) build node-image
	$(call suite,chaos) $(CHAOS)

.PHONY: crashes
crashes: build engine ## test interrupted and killed commands, shared Docker and expired certificates (needs root; CRASHES='-every 11')
	$(KLUSTER) build node-image
	$(call suite,crashes) -timeout 24h -ginkgo.timeout 24h $(CRASHES)

.PHONY: pods
pods: build engine ## test clusters whose nodes run as pods in another cluster
	$(KLUSTER) build node-image
	$(call suite,pods)

.PHONY: snapshots
snapshots: build engine ## test and time large snapshots on all runtimes and a second Docker daemon (needs root)
	$(KLUSTER) build node-image
	$(call suite,restore)

.PHONY: resets
resets: build engine ## reset clusters after random changes (RESETS='-nodes 3 -rounds 20')
	$(KLUSTER) build node-image
	$(call suite,reset) -timeout 4h -ginkgo.timeout 4h -ginkgo.label-filter='!bench' $(RESETS)

.PHONY: components
components: build engine ## test local builds of components, the debugger and docs/components.md
	hack/need.sh gcc=gcc pkg-config=pkg-config /usr/include/seccomp.h=libseccomp-dev 'docker=docker-cli|docker.io'
	$(KLUSTER) build node-image
	$(call suite,custom) -ginkgo.timeout 2h -ginkgo.label-filter='!bench'

.PHONY: podman
podman: build engine ## test clusters on a private Podman 5 (needs root)
	hack/need.sh mmdebstrap=mmdebstrap patchelf=patchelf runc=runc
	hack/podman.sh env KLUSTER_REQUIRE_ENGINE=1 $(QUICKGO) go test -count=1 ./provider/docker -run 'TestContract|Node$$|TestExec|TestLoad'
	hack/podman.sh env $(call suite,podman)

.PHONY: offline
offline: build engine ## save a bundle and create a cluster from it on an offline Docker daemon (needs root)
	$(call suite,offline)

.PHONY: downloads
downloads: tools ## test downloads and download failures against a local server (needs root)
	$(call suite,fetching)

.PHONY: versions
versions: build engine ## test older Kubernetes versions
	$(call suite,versions)

.PHONY: ecosystem
ecosystem: build engine ## build and test Helm, Kubebuilder, cert-manager, Prometheus and Cilium on three-node clusters
	hack/need.sh 'docker=docker-cli|docker.io' mmdebstrap=mmdebstrap
	$(KLUSTER) build node-image
	$(call suite,ecosystem)

.PHONY: readme
readme: build engine ## run the quick start, and the commands in docs/examples.md on a separate Docker daemon (needs root)
	hack/need.sh jq=jq curl=curl 'docker=docker-cli|docker.io'
	$(call suite,readme)

.PHONY: vm
vm: build engine ## test in a VM with a different kernel, Docker and cgroup setup (needs root; VM='root user ha rootless userns pods podman podman-rootless podman-features')
	hack/need.sh qemu-system-x86_64=qemu-system-x86 ssh=openssh-client ssh-keygen=openssh-client mke2fs=e2fsprogs
	KLUSTER=$(KLUSTER) hack/vm/vm.sh $(VM)

.PHONY: engine-restarts
engine-restarts: build engine ## test Docker restarts, crashes and a full disk on a separate daemon (needs root)
	$(call suite,engine)

.PHONY: bench
bench: build engine ## benchmark create and delete against bare etcd and kube-apiserver (SHAPES='1 3 10x1' ROUNDS=5 BEFORE=path KIND=path KIND_IMAGE=name)
	hack/need.sh jq=jq curl=curl
	KLUSTER=$(KLUSTER) SHAPES='$(SHAPES)' ROUNDS=$(ROUNDS) BEFORE='$(BEFORE)' KIND='$(KIND)' KIND_IMAGE='$(KIND_IMAGE)' hack/bench/bench.sh
	$(if $(BENCH_RESET),$(MAKE) bench-reset)

.PHONY: bench-reset
bench-reset: build engine ## benchmark resets against delete and create --from
	$(call suite,reset) -ginkgo.label-filter=bench

.PHONY: bench-components
bench-components: build engine ## benchmark "kluster component set" against create
	$(call suite,custom) -ginkgo.label-filter=bench

.PHONY: bench-check
bench-check: ## fail if create's CPU time or process count is over 10% above hack/bench/recorded.json
	$(MAKE) bench SHAPES='1 3' IDLE=0 BENCH_RESET=
	jq -rs -f hack/bench/check.jq --slurpfile recorded hack/bench/recorded.json bin/bench.json

.PHONY: bench-record
bench-record: ## save the last benchmark as the bench-check baseline and in docs/figures.md
	hack/bench/record.sh

.PHONY: docs
docs: ## regenerate docs/cli and the table in docs/states.md
	go test ./internal/cli -run TestDocs -update

.PHONY: docs-site
docs-site: ## build the documentation site in bin/site (to browse it: mkdocs serve)
	hack/need.sh mkdocs=mkdocs /usr/share/mkdocs/themes/material=mkdocs-material
	mkdocs build

.PHONY: clean
clean: ## remove build output, but not clusters or the cache
	rm -rf bin dist
