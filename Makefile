# kluster: "make cluster" gives a cluster, "make test" passes all tests.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
# "test" installs what its parts need before they run, also with make -j.
.NOTPARALLEL:

# The same flags for all that is compiled here, tests and node images included, so that Go
# compiles once what they share.
export GOFLAGS += -buildvcs=false -trimpath -gcflags=all=-dwarf=false
# Tests never reach upstream's servers: they compile, or download from the test bed on loopback.
TESTS := test unit integration integration-all framework smoke conformance chaos crashes pods snapshots offline readme vm engine-restarts downloads versions ecosystem release-test bench
$(TESTS): export KLUSTER_UPSTREAM ?= off
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)
COMMIT := $(shell git rev-parse HEAD 2>/dev/null)
CLI := github.com/kluster-project/kluster/internal/cli
KLUSTER := bin/kluster

# Specs that "make integration" runs, as a ginkgo label filter.
LABELS ?= !long
# Flags of Go's compiler for "make build". For a debugger: GCFLAGS='all=-N -l'.
GCFLAGS ?= all=-dwarf=false
# Flags of Go's linker for "make build", and where it puts the program.
LDFLAGS ?=
BIN ?= bin
# An overlay for "make build": the one that hack/carry writes embeds the in-node binaries.
OVERLAY ?=
# Where "make install" puts the program: $(PREFIX)/bin.
PREFIX ?= $(shell test -w /usr/local/bin && echo /usr/local || echo $(HOME)/.local)
# Nodes that "make cluster" creates.
NODES ?= 3
# Flags of "kluster e2e run" for "make conformance".
E2E ?=
# Flags of the chaos suite for "make chaos", of ginkgo.
CHAOS ?=
# Flags of the crashes suite for "make crashes": -every N runs every Nth case.
CRASHES ?=
# What "make bench" measures, how often, and an earlier kluster and a kind to measure beside it.
SHAPES ?= 1 1+2 3 3+3
ROUNDS ?= 3
BEFORE ?=
KIND ?=
KIND_IMAGE ?=
# What "make vm" runs, one after the other (hack/vm/vm.sh).
VM ?= root user ha
# How long "make fuzz" gives each fuzz test.
FUZZTIME ?= 10s
# The vulnerability database of "make vulncheck".
VULNDB ?= https://vuln.go.dev
# 1: unit tests that need a Docker engine fail where there is none, else they skip.
KLUSTER_REQUIRE_ENGINE ?= 1

# Compiles tests and linters with the faster compiler of node image builds (KLUSTER_STOCK_COMPILER=1 turns it off).
QUICKGO := bin/quickgo
$(TESTS): $(QUICKGO)

# Runs specs against real clusters.
SPECS = KLUSTER_INTEGRATION=1 KLUSTER_BIN=$(CURDIR)/$(KLUSTER) $(QUICKGO) go test -count=1
# $(call suite,NAME) runs all specs of e2e/suites/NAME.
suite = $(SPECS) -v -timeout 120m ./e2e/suites/$(1) -ginkgo.v

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: cluster
cluster: build engine ## create a three-node cluster; needs Go, git, and Docker or root on Debian or Ubuntu
	KLUSTER=$(KLUSTER) hack/cluster.sh $(NODES)
	$(KLUSTER) kubectl --cluster kluster --save bin/kubectl
	@echo "next: $(KLUSTER) kubectl --cluster kluster -- get nodes"

.PHONY: test
test: tools unit lint integration framework smoke ## install what tests need, then run them all

.PHONY: build
build: ## build bin/kluster
	CGO_ENABLED=0 go build $(if $(OVERLAY),-overlay='$(OVERLAY)') -gcflags='$(GCFLAGS)' -ldflags '$(LDFLAGS) -X $(CLI).version=$(VERSION) -X $(CLI).commit=$(COMMIT)' -o $(BIN)/ ./cmd/kluster

$(QUICKGO): $(wildcard hack/quickgo/*.go internal/quickgo/*.go)
	GOOS= GOARCH= CGO_ENABLED=0 go build -o bin/ ./hack/quickgo

.PHONY: install
install: build ## install bin/kluster to PREFIX/bin: /usr/local, or ~/.local where you may not write there
	@mkdir -p $(PREFIX)/bin
	@install -m 755 $(KLUSTER) $(PREFIX)/bin/kluster
	@case ":$$PATH:" in *:$(PREFIX)/bin:*) ;; *) note=", which is not on your PATH" ;; esac; \
		echo "kluster is in $(PREFIX)/bin$${note:-}"

.PHONY: release
release: ## build the archives and packages of HEAD's tag in dist/ (docs/releasing.md)
	hack/need.sh jq=jq
	hack/release/release.sh

.PHONY: release-images
release-images: build engine ## build this architecture's node images for VERSIONS of Kubernetes in dist/, and push them to the repository IMAGES
	hack/need.sh jq=jq
	VERSION=$(VERSION) hack/release/images.sh

.PHONY: release-index
release-index: ## publish IMAGES:VERSION for VERSIONS of Kubernetes, from the images that release-images pushed for amd64 and arm64
	hack/release/index.sh

.PHONY: release-test
release-test: ## make a release of what is committed, and use it as people do, in a bare Debian too (as root)
	hack/need.sh jq=jq mmdebstrap=mmdebstrap /usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring curl=curl
	go test -C hack/release -count=1 -timeout 60m ./...

.PHONY: tools
tools: build engine ## install what tests need: a C compiler, a Docker engine, programs that unit tests run
	hack/need.sh gcc=gcc /usr/include/stdlib.h=libc6-dev jq=jq curl=curl ip=iproute2 pgrep=procps
	hack/need.sh --optional "some unit tests will be skipped" haproxy=haproxy nft=nftables
	hack/need.sh --optional "e2e's reports are not tried in a browser" 'chromium-headless-shell=chromium-headless-shell|chromium' || echo "note: no browser: tests that need one are skipped" >&2

.PHONY: source-tools
source-tools: ## on Debian or Ubuntu, install what builds a node image from source
ifneq ($(wildcard /usr/bin/apt-get),)
	hack/need.sh --optional "node images cannot be built from source" mmdebstrap=mmdebstrap /usr/share/keyrings/debian-archive-keyring.gpg=debian-archive-keyring newuidmap=uidmap
endif

.PHONY: engine
engine: build source-tools ## find a Docker engine; as root on Debian or Ubuntu install and start one
	KLUSTER=$(KLUSTER) hack/engine.sh

.PHONY: unit
unit: ## run the unit tests, with the race detector (KLUSTER_REQUIRE_ENGINE=0: also without an engine)
	KLUSTER_REQUIRE_ENGINE=$(KLUSTER_REQUIRE_ENGINE) CGO_ENABLED=1 $(QUICKGO) go test -race -timeout 15m $$(go list ./... | grep -v /e2e/suites/)

.PHONY: fuzz
fuzz: ## let each fuzz test look for new inputs, for FUZZTIME (their known ones are unit tests)
	git grep -Eo '^func Fuzz\w+' -- '*_test.go' | while IFS=': ' read -r file _ name; do \
		go test "./$${file%/*}" -run='^$$' -fuzz="^$$name\$$" -fuzztime=$(FUZZTIME) </dev/null; \
	done

.PHONY: lint
lint: bin/golangci-lint bin/actionlint $(QUICKGO) ## run the linters; check that the command compiles for macOS and Windows, and that nothing released is gone
	$(QUICKGO) bin/golangci-lint run ./...
	bin/actionlint
	$(QUICKGO) go test ./internal/archtest -run "OtherSystems|Released" # not with the race detector, which makes them slow

bin/golangci-lint: hack/tools/go.mod hack/tools/go.sum | $(QUICKGO)
	$(QUICKGO) go build -C hack/tools -o $(CURDIR)/bin/ github.com/golangci/golangci-lint/v2/cmd/golangci-lint

bin/actionlint bin/govulncheck: hack/tools/ci/go.mod hack/tools/ci/go.sum | $(QUICKGO)
	CGO_ENABLED=0 $(QUICKGO) go build -C hack/tools/ci -o $(CURDIR)/bin/ $$(go list -C hack/tools/ci tool | grep /$(@F)$$)

.PHONY: vulncheck
vulncheck: bin/govulncheck ## look for known vulnerabilities that kluster's code can reach (needs the internet)
	bin/govulncheck -db $(VULNDB) ./...

.PHONY: integration
integration: build ## run the specs against real clusters (LABELS= for all)
	$(KLUSTER) build node-image
	$(SPECS) -p 1 -timeout 60m ./e2e/suites/... -ginkgo.label-filter='$(LABELS)'

.PHONY: framework
framework: build ## test the provider for sigs.k8s.io/e2e-framework, a module of its own
	CGO_ENABLED=0 KLUSTER_BIN=$(CURDIR)/$(KLUSTER) $(CURDIR)/$(QUICKGO) go test -C e2e/framework -count=1 ./...

.PHONY: integration-all
integration-all: ## run all specs, the long ones too
	$(MAKE) integration LABELS=

.PHONY: smoke
smoke: build ## run a dozen of Kubernetes' own conformance specs on a cluster made for them
	rm -rf bin/e2e-smoke
	$(KLUSTER) build node-image --conformance # this checkout's, not an older one that the engine has
	$(KLUSTER) e2e run --suite smoke --create --report-dir bin/e2e-smoke

.PHONY: upstream
upstream: ## create a cluster from upstream's real downloads and run the smoke suite; fails if kluster has to compile (needs the internet)
	go run ./hack/carry -o bin/carry -arch $$(go env GOARCH)
	$(MAKE) engine OVERLAY=bin/carry/overlay.json
	KLUSTER=$(KLUSTER) hack/upstream.sh

.PHONY: conformance
conformance: build engine ## run all of Kubernetes' conformance specs (E2E='--clusters 2' and other flags)
	$(KLUSTER) e2e run --suite conformance --create --report-dir bin/e2e-conformance-$$(date +%Y%m%d-%H%M%S) $(E2E)

.PHONY: chaos
chaos: build engine ## break a cluster in every way there is, and report how it took it (bin/chaos.md; CHAOS='-ginkgo.focus kill')
	$(KLUSTER) build node-image
	$(call suite,chaos) $(CHAOS)

.PHONY: crashes
crashes: build engine ## interrupt and kill every command at every step; two hosts on one engine; expired certificates (as root; CRASHES='-every 11')
	$(KLUSTER) build node-image
	$(call suite,crashes) -timeout 24h -ginkgo.timeout 24h $(CRASHES)

.PHONY: pods
pods: build engine ## make, use and break clusters whose nodes are pods of a cluster in Docker
	$(KLUSTER) build node-image
	$(call suite,pods)

.PHONY: snapshots
snapshots: build engine ## save and restore large clusters, on all runtimes and a second engine, and time it (as root)
	$(KLUSTER) build node-image
	$(call suite,snapshots)

.PHONY: offline
offline: build engine ## make a bundle, and a cluster of it on a second engine without a network (as root)
	$(call suite,offline)

.PHONY: downloads
downloads: tools ## create clusters from the test bed's downloads, and inject download faults (as root)
	$(call suite,downloads)

.PHONY: versions
versions: build engine ## create clusters of older Kubernetes versions
	$(call suite,versions)

.PHONY: ecosystem
ecosystem: build engine ## compile Helm, Kubebuilder, cert-manager, Prometheus and Cilium, and use them on three-node clusters
	hack/need.sh 'docker=docker-cli|docker.io' mmdebstrap=mmdebstrap
	$(KLUSTER) build node-image
	$(call suite,ecosystem)

.PHONY: readme
readme: build engine ## run all examples of README.md, on an engine of their own (as root)
	hack/need.sh jq=jq curl=curl
	$(call suite,readme)

.PHONY: vm
vm: build engine ## make and use clusters in a virtual machine with another kernel, engine and cgroups (as root; VM='root user ha rootless userns pods')
	hack/need.sh qemu-system-x86_64=qemu-system-x86 ssh=openssh-client ssh-keygen=openssh-client mke2fs=e2fsprogs
	KLUSTER=$(KLUSTER) hack/vm/vm.sh $(VM)

.PHONY: engine-restarts
engine-restarts: build engine ## end, kill and start an engine of its own under a cluster, and fill its disk (as root)
	$(call suite,engine)

.PHONY: bench
bench: build engine ## measure creates and deletes beside etcd and kube-apiserver alone (SHAPES='1 3 10x1' ROUNDS=5 BEFORE=path KIND=path KIND_IMAGE=name)
	hack/need.sh jq=jq curl=curl
	KLUSTER=$(KLUSTER) SHAPES='$(SHAPES)' ROUNDS=$(ROUNDS) BEFORE='$(BEFORE)' KIND='$(KIND)' KIND_IMAGE='$(KIND_IMAGE)' hack/bench/bench.sh

.PHONY: bench-check
bench-check: ## fail where creates take over a tenth more processor time or programs than recorded (hack/bench/recorded.json)
	$(MAKE) bench SHAPES='1 3' IDLE=0
	jq -rs -f hack/bench/check.jq --slurpfile recorded hack/bench/recorded.json bin/bench.json

.PHONY: bench-record
bench-record: ## record the last bench, for bench-check and in docs/figures.md
	hack/bench/record.sh

.PHONY: docs
docs: ## write docs/cli anew
	go test ./internal/cli -run TestDocs -update

.PHONY: clean
clean: ## remove what was built; clusters and the cache stay
	rm -rf bin dist
