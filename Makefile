# kluster: "make cluster" creates a cluster, and "make test" runs the tests.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# Use the same flags for every build, including tests and node images, so that they share the Go
# build cache.
export GOFLAGS += -buildvcs=false -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
# "make lint" vets the source. Vetting in "go test" too would analyze every dependency again.
GOFLAGS += -vet=off
# "make test" downloads what "make cluster" would. The other tests never contact upstream servers: they
# build from source or download from a local test server.
test-change test-release suite vm bench: export KLUSTER_UPSTREAM ?= off
VERSION := $(shell git describe --tags --match 'v*' --always --dirty 2>/dev/null || echo devel)
COMMIT := $(shell git rev-parse HEAD 2>/dev/null)
CLI := github.com/kluster-project/kluster/internal/cli
KLUSTER := bin/kluster
# The Go modules that have source files.
MODULES := . klustertest/v2 e2e/framework hack/release
# The Go modules that pin tools, which no release contains.
TOOL_MODULES := hack/release hack/tools hack/tools/ci hack/tools/docker

# For "make suite" and the levels: one or more suites, and flags for their test binaries. NAME ignores
# the environment, because WSL sets it to the host name.
NAME :=
ARGS ?=
# A Ginkgo label filter that the specs must also match.
LABELS ?=
# The part of a level to run.
SHARD ?= 1/1
# The number that samples the tests' matrices. MATRIX=all runs every case instead.
SEED ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 1)
MATRIX ?=
# What runs the tests' clusters instead of the host's Docker: "docker29" or "vm" (see docs/testing.md).
ENGINE :=
# If set, a level only lists its shards and their minutes.
DRY_RUN ?=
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
# Benchmarks that "make bench" runs: create, reset, swap, start, pool, components, recipe, limits, check, record.
BENCH ?= create reset swap
# For "make bench": cluster shapes, rounds, and optional older kluster and kind binaries to compare.
SHAPES ?= 1 1+2 3 3+3
ROUNDS ?= 3
BEFORE ?=
KIND ?=
KIND_IMAGE ?=
# Scenarios that "make vm" runs instead of suites, in order (see hack/vm/vm.sh).
VM ?=
# Time per fuzz test for "make fuzz".
FUZZTIME ?= 10s
# Vulnerability database for "make vulncheck".
VULNDB ?= https://vuln.go.dev

# Builds node images, tests and linters with a faster compiler (KLUSTER_STOCK_COMPILER=1 disables it).
QUICKGO := bin/quickgo
TEST_TOOLS := $(QUICKGO) bin/testrun $(if $(DRY_RUN),,build bin/gotestsum)
WITH_docker29 := hack/docker29.sh
WITH_vm := hack/vm/specs.sh
WITH_ENGINE = $(if $(ENGINE),$(or $(WITH_$(ENGINE)),$(error unknown ENGINE $(ENGINE): must be docker29 or vm)))
TESTRUN = $(QUICKGO) $(if $(DRY_RUN),,$(WITH_ENGINE)) bin/testrun -engine '$(ENGINE)' -name '$(NAME)' -labels '$(LABELS)' -shard '$(SHARD)' -seed '$(SEED)' -matrix '$(MATRIX)' $(if $(DRY_RUN),-dry-run)
# Checks for Docker, and installs and starts it if run as root on Debian or Ubuntu.
NEED_DOCKER := KLUSTER=$(KLUSTER) hack/engine.sh

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: cluster
cluster: build $(QUICKGO) ## create a three-node cluster (needs Go, git, and either Docker or root on Debian or Ubuntu)
	$(NEED_DOCKER)
	KLUSTER=$(KLUSTER) $(QUICKGO) hack/cluster.sh $(NODES)
	$(KLUSTER) kubectl --cluster kluster --save bin/kubectl
	@echo "next: $(KLUSTER) kubectl --cluster kluster -- get nodes"

.PHONY: unit
unit: $(QUICKGO) bin/testrun bin/gotestsum ## run the unit tests (needs neither Docker nor root)
	$(QUICKGO) bin/testrun unit

.PHONY: coverage
coverage: $(QUICKGO) bin/testrun bin/gotestsum ## report which statements the unit tests cover
	$(QUICKGO) bin/testrun coverage

.PHONY: test
test: $(TEST_TOOLS) ## run the gate: the linters, the unit tests and the main specs on real clusters
	$(TESTRUN) gate $(ARGS)

.PHONY: test-change
test-change: $(TEST_TOOLS) ## run the change level: the gate, and one journey through every feature
	$(TESTRUN) change $(ARGS)

.PHONY: test-release
test-release: $(TEST_TOOLS) ## run the release level: every behavior, and conformance (DRY_RUN=1 SHARD=2/7)
	$(TESTRUN) release $(ARGS)

.PHONY: record-minutes
record-minutes: bin/testrun ## store the minutes of the level that ran last, which the shards follow
	bin/testrun record

.PHONY: suite
suite: $(TEST_TOOLS) ## run all specs of a suite (NAME=snapshots ARGS='-ginkgo.focus fork' SEED=1 MATRIX=all)
	$(TESTRUN) suite $(ARGS)

.PHONY: build
build: ## build bin/kluster
	go build $(if $(OVERLAY),-overlay='$(OVERLAY)') -gcflags='$(GCFLAGS)' -ldflags '$(LDFLAGS) -X $(CLI).version=$(VERSION) -X $(CLI).commit=$(COMMIT)' -o $(BIN)/ ./cmd/kluster

.PHONY: install
install: build ## install kluster to PREFIX/bin (default: /usr/local if writable, otherwise ~/.local)
	@mkdir -p $(PREFIX)/bin
	@install -m 755 $(KLUSTER) $(PREFIX)/bin/kluster
	@case ":$$PATH:" in *:$(PREFIX)/bin:*) ;; *) note=", which is not on your PATH" ;; esac; \
		echo "kluster is in $(PREFIX)/bin$${note:-}"

.PHONY: release-tag
release-tag: ## tag HEAD as a release of kluster and its other Go modules (TAG=v1.2.3)
	@hack/release/tag.sh '$(TAG)'

.PHONY: release
release: ## build release archives and packages for HEAD's tag in dist/ (see docs/testing.md)
	hack/need.sh jq=jq
	hack/release/release.sh

.PHONY: release-images
release-images: build ## build this architecture's node images for Kubernetes VERSIONS in dist/ and push them to IMAGES
	$(NEED_DOCKER)
	hack/need.sh jq=jq
	VERSION=$(VERSION) hack/release/images.sh

.PHONY: release-index
release-index: ## publish multi-arch IMAGES:VERSION indexes for Kubernetes VERSIONS, after release-images
	hack/release/index.sh

.PHONY: fuzz
fuzz: ## run each fuzz test for FUZZTIME
	git grep -Eo '^func Fuzz\w+' -- '*_test.go' | while IFS=': ' read -r file _ name; do \
		go test "./$${file%/*}" -run='^$$' -fuzz="^$$name\$$" -fuzztime=$(FUZZTIME) </dev/null; \
	done

.PHONY: lint
lint: lint-source ## run the linters, check the JSON reference, and cross-compile for macOS and Windows
	$(QUICKGO) go test -tags lint ./hack/archtest -run OtherSystems

.PHONY: lint-source
lint-source: bin/golangci-lint bin/actionlint bin/shellcheck $(QUICKGO)
	for module in $(MODULES) hack/tools hack/tools/ci; do \
		go mod tidy -C $$module -diff || { echo "hint: run: go mod tidy -C $$module" >&2; exit 1; }; \
	done
	for module in $(MODULES); do \
		(cd $$module && $(CURDIR)/$(QUICKGO) $(CURDIR)/bin/golangci-lint run ./...) || exit; \
	done
	bin/actionlint -shellcheck bin/shellcheck
	hack/shellcheck.sh
	$(QUICKGO) go test -tags lint ./hack/archtest -run "EnvIsSmall|OutputPage|GoExamples"

.PHONY: vulncheck
vulncheck: bin/govulncheck ## scan every Go module for known vulnerabilities (needs internet access, or VULNDB=file:///DIR)
	for module in $(MODULES); do \
		echo "Scanning $$module"; \
		bin/govulncheck -C $$module -db $(VULNDB) -format json ./... | go run ./hack/vulncheck; \
	done
	for module in $(TOOL_MODULES); do \
		echo "Scanning the tools of $$module"; \
		bin/govulncheck -C $$module -db $(VULNDB) -format json -scan package tool | go run ./hack/vulncheck; \
	done

.PHONY: upstream
upstream: ## test upstream's downloads, Calico and Kata; fails if anything is compiled (needs internet access)
	go run ./hack/carry -o bin/carry -arch $$(go env GOARCH)
	$(MAKE) build OVERLAY=bin/carry/overlay.json
	$(NEED_DOCKER)
	KLUSTER=$(KLUSTER) hack/upstream.sh

.PHONY: vm
vm: $(if $(VM),build $(QUICKGO)) ## run a suite in a VM with cgroup v2 and Docker 29 (needs root; NAME=ha ARGS='-ginkgo.focus writes'), or scenarios (VM='rootless arm64')
ifeq ($(VM),)
	$(MAKE) --no-print-directory suite ENGINE=vm
else
	$(NEED_DOCKER)
	KLUSTER=$(KLUSTER) $(QUICKGO) hack/vm/vm.sh $(VM)
endif

.PHONY: bench
bench: $(TEST_TOOLS) ## benchmark create, delete, reset and swap (BENCH=limits SHAPES='1 3 10x1' ROUNDS=5 BEFORE=path KIND=path KIND_IMAGE=name)
	$(NEED_DOCKER)
	hack/need.sh jq=jq curl=curl
	KLUSTER=$(KLUSTER) SHAPES='$(SHAPES)' ROUNDS=$(ROUNDS) BEFORE='$(BEFORE)' KIND='$(KIND)' KIND_IMAGE='$(KIND_IMAGE)' NAME='$(NAME)' hack/bench/run.sh $(BENCH)

.PHONY: docs
docs: ## regenerate docs/cli and docs/output.md
	go test ./internal/cli -run TestDocs -update
	go test -tags lint ./hack/archtest -run OutputPageIsCurrent -update

.PHONY: docs-site
docs-site: ## build the documentation site in bin/site (to browse it: mkdocs serve)
	hack/need.sh mkdocs=mkdocs /usr/share/mkdocs/themes/material=mkdocs-material
	mkdocs build

.PHONY: clean
clean: ## remove build output, but not clusters or the cache
	rm -rf bin dist

$(QUICKGO): $(wildcard hack/quickgo/*.go)
	GOOS= GOARCH= go build -o bin/ ./hack/quickgo

bin/testrun: $(wildcard hack/testrun/*.go)
	GOOS= GOARCH= go build -o bin/ ./hack/testrun

bin/golangci-lint: hack/tools/go.mod hack/tools/go.sum | $(QUICKGO)
	$(QUICKGO) go build -C hack/tools -o $(CURDIR)/bin/ github.com/golangci/golangci-lint/v2/cmd/golangci-lint

bin/actionlint bin/gotestsum bin/govulncheck bin/shellcheck: hack/tools/ci/go.mod hack/tools/ci/go.sum | $(QUICKGO)
	$(QUICKGO) go build -C hack/tools/ci -o $(CURDIR)/bin/ $$(go list -C hack/tools/ci tool | grep /$(@F)$$)
