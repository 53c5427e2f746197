# make prints the targets. Two commands on a fresh machine: make run, make test.
# CONTRIBUTING.md says which suite proves what.
SHELL := /bin/bash
.SHELLFLAGS := -o pipefail -ec
.DEFAULT_GOAL := help
# The checkout may belong to another account (containers); the commit is set below. The flags
# are the same for programs and tests, so that nothing is compiled twice.
export GOFLAGS := -buildvcs=false -trimpath $(GOFLAGS)
export CGO_ENABLED ?= 0

# A source archive has no .git, and may be unpacked inside another repository. It has its commit
# in cmd/nactor/version.go, and the commit's time as that of its files.
git = $(if $(wildcard .git),$(shell git $(1) 2>/dev/null))
VERSION := $(or $(patsubst v%,%,$(call git,describe --tags --match 'v[0-9]*' --dirty)),$(shell cat VERSION))
COMMIT := $(call git,rev-parse HEAD)
SOURCE_DATE_EPOCH ?= $(or $(call git,log -1 --format=%ct),$(shell date -r VERSION +%s))
LDFLAGS := -s -w -X main.version=$(VERSION) $(if $(COMMIT),-X main.revision=$(COMMIT))
# A number of inputs: with a duration, go test -fuzz may report its own deadline as a failure.
FUZZTIME ?= 20000x
SEEDS ?= 10
SEED ?= 1
# SHORT=-short selects the part of a suite that make ci runs.
SHORT ?=
# All packages but the suites that have targets of their own.
UNITS = $$(go list ./... | grep -vE '/test/(api|conformance|console|faults|replace|sim|system|update)$$')
# go test, which also records its results for the summary of .ci/stages.
GOTEST = go tool gotestsum --format standard-quiet --hide-summary skipped --jsonfile target/results/$@.json -- -vet=off
# Suites of real processes mostly wait, and depend on files that the test cache does not know.
SUITE = $(GOTEST) $(SHORT) -count=1 -timeout $(if $(SHORT),15m,60m)

.PHONY: help
help: ## print the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' Makefile

.PHONY: run
run: build ## build, then run a standalone server on port 8848 in this directory
	@exec target/nactor server -m standalone --home "$(CURDIR)"

.PHONY: build
build: ## build target/nactor, and target/nactor-bench beside it
	@mkdir -p target
	go build -ldflags '$(LDFLAGS)' -o target/ ./cmd/nactor ./cmd/nactor-bench

.PHONY: test
test: vet ## the quick tests: run them before each commit
	$(GOTEST) -short -p 4 $(UNITS) ./test/sim

STAGES := test lint race sim system faults update replace conformance console

.PHONY: ci
ci: ## what each change must pass (.ci/run calls it)
	@SHORT=-short SEEDS=20 SEED=2 .ci/stages $(STAGES)

.PHONY: ci-full
ci-full: ## what each release must pass: the same with the long tests, and more (needs root)
	@SHORT= SEEDS=100 SEED=2 .ci/stages $(STAGES) fuzz systems packages-try

.PHONY: vet
vet: ## gofmt and go vet
	@bad=$$(gofmt -l .); [ -z "$$bad" ] || { echo "not formatted (run gofmt -w):"; echo "$$bad"; exit 1; }
	go vet ./...

.PHONY: lint
lint: ## Go, shell scripts, workflows and the console's JavaScript (needs ShellCheck and npm)
	go tool staticcheck ./...
	for module in test/clienttest/go*/; do go vet -C "$$module" ./...; done
	shellcheck bin/*.sh deploy/packaging/*.sh deploy/packaging/files/*.sh .ci/*
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/*.yaml
	@mkdir -p target/.lint && cp http/console/lint/* target/.lint
	@npm ci --prefix target/.lint --ignore-scripts --no-audit --no-fund --silent
	target/.lint/node_modules/.bin/eslint --config target/.lint/eslint.config.js http/console/ui

.PHONY: vulncheck
vulncheck: ## known vulnerabilities in the code that is linked (queries the Go vulnerability database)
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/nactor ./cmd/nactor-bench

.PHONY: race
race: ## the tests of all packages with the race detector (needs gcc)
	CGO_ENABLED=1 $(GOTEST) -race $(SHORT) -p 4 -timeout 20m $(UNITS)

.PHONY: sim
sim: ## clusters in virtual time with random faults: SEEDS runs from SEED on
	$(SUITE) ./test/sim -args -sim.seeds=$(SEEDS) -sim.seed=$(SEED)

.PHONY: system
system: ## real servers: health checks, switches, backup, import, bridge, databases, scale
	$(SUITE) -parallel 8 ./test/system

.PHONY: faults
faults: ## real clusters under load: faults, and the upgrade from 1.X to 2.0 (partitions need root)
	$(SUITE) -parallel 4 ./test/faults

.PHONY: update
update: ## a rolling upgrade from the last release and back, under load (needs the git history)
	$(SUITE) -parallel 4 ./test/update $(if $(SHORT),,-args -rounds 2 -pause 8s)

.PHONY: replace
replace: ## simulated Java nodes are replaced and come back; real ones too if NACOS_1X_HOME names a release
	$(SUITE) -parallel 4 $(if $(NACOS_1X_HOME),-timeout 150m) ./test/replace

.PHONY: conformance
conformance: ## the HTTP API request by request, then the official clients
	$(SUITE) -p 1 -parallel 8 ./test/api ./test/conformance

.PHONY: console
console: ## the web console in Chromium: workflows and accessibility
	$(SUITE) ./test/console

.PHONY: screenshots
screenshots: ## pictures of all pages of the web console, in target/screenshots
	go test -count=1 -run '^TestPages$$' ./test/console -args -screenshots "$(CURDIR)/target/screenshots"

.PHONY: bench
bench: build ## measure this machine beside a bare handler
	target/nactor-bench

.PHONY: bench-cluster
bench-cluster: build ## measure what forwarding and double write cost in clusters of three
	target/nactor-bench cluster

.PHONY: bench-connections
bench-connections: build ## measure what 5,000 clients of 2.x cost a node, and how soon subscribers are pushed
	target/nactor-bench connections

.PHONY: bench-configs
bench-configs: build ## measure 10,000 configurations, and how soon 5,000 listeners are told of a change
	target/nactor-bench configs

.PHONY: bench-go
bench-go: ## Go benchmarks of all packages
	go test -run '^$$' -bench . -benchmem ./...

.PHONY: fuzz
fuzz: ## each fuzz target for FUZZTIME, such as 20000x or 10m
	@go test -vet=off -list '^Fuzz' $$(grep -rlE '^func Fuzz' --include '*_test.go' . | xargs -n1 dirname | sort -u) | \
		awk '/^Fuzz/ { names[n++] = $$1 } /^ok/ { while (n) print $$2, names[--n] }' | \
		while read -r package name; do \
			echo "$$package $$name"; \
			go test -vet=off -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) "$$package" </dev/null | grep -v '^fuzz: '; \
		done

.PHONY: systems
systems: ## compile for macOS and Windows, and look whether all that is linked has a licence that is known
	GOOS=darwin GOARCH=arm64 go build ./cmd/nactor ./cmd/nactor-bench
	GOOS=windows GOARCH=amd64 go build ./cmd/nactor ./cmd/nactor-bench
	go run ./cmd/notices ./cmd/nactor ./cmd/nactor-bench >/dev/null

PREFIX ?= /usr/local
.PHONY: install
install: build ## install the programs and their manual below PREFIX (/usr/local); DESTDIR is for packagers
	install -d "$(DESTDIR)$(PREFIX)/bin" "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	install target/nactor target/nactor-bench "$(DESTDIR)$(PREFIX)/bin"
	target/nactor manual "$(DESTDIR)$(PREFIX)/share"
	deploy/packaging/docs.sh "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	install -m 644 LICENSE "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	go run ./cmd/notices ./cmd/nactor ./cmd/nactor-bench >"$(DESTDIR)$(PREFIX)/share/doc/nactor/NOTICES"

.PHONY: dist
dist: ## archives for Linux, macOS and Windows, to unpack over a Nacos or anywhere, in target/dist
	VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) LDFLAGS='$(LDFLAGS)' deploy/packaging/archives.sh $(SYSTEMS)

.PHONY: packages
packages: ## a deb and an rpm for this machine's processor, in target/dist
	VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) deploy/packaging/packages.sh

.PHONY: packages-try
packages-try: packages ## install, start, update and remove the deb, in a namespace (needs root)
	packaging/try-deb.sh

.PHONY: generate
generate: ## the messages between nodes (needs protoc)
	go generate ./...

.PHONY: clean
clean: ## remove what was built; data/ and logs/ stay
	rm -rf target
