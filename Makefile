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
FUZZTIME ?= 10s
TEST_TIMEOUT ?= 10m
CONFORMANCE := ./cmd/nactor/apitest ./cmd/nactor/conformance
SYSTEM := ./cmd/nactor/systemtest
SIM := ./cmd/nactor/simtest
FAULTS := ./cmd/nactor/faulttest
CONSOLE := ./cmd/nactor/consoletest
REPLACE := ./cmd/nactor/replacetest
UPDATE := ./cmd/nactor/updatetest
# All packages but the suites that have targets of their own.
UNITS = $$(go list ./... | grep -vE '/cmd/nactor/(apitest|conformance|systemtest|simtest|faulttest|consoletest|replacetest|updatetest)$$')
SEEDS ?= 10
SEED ?= 1

# $(call step,name,command): runs the command under a heading and prints its time.
define step
@echo "== $(1)"; begin=$$SECONDS; $(2); echo "== $(1): $$((SECONDS - begin)) s"
endef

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
test: ## the quick tests: run them before each commit
	$(call step,vet,$(MAKE) --no-print-directory vet)
	$(call step,units,go test -short -vet=off $(UNITS))
	$(call step,simulator,go test -short -vet=off $(SIM) -args -sim.seeds=3)

.PHONY: ci
ci: test ## all that is checked before a merge (.ci/run calls it)
	$(call step,lint,go tool staticcheck ./...)
	$(call step,lint-console,$(MAKE) --no-print-directory lint-console)
	$(call step,systems,$(MAKE) --no-print-directory systems)
	$(call step,packages,$(MAKE) --no-print-directory packages-try)
	$(call step,race,CGO_ENABLED=1 go test -race -vet=off -timeout $(TEST_TIMEOUT) $(UNITS))
	$(call step,sim,$(MAKE) --no-print-directory sim SEEDS=40 SEED=4)
	$(call step,system,$(MAKE) --no-print-directory system)
	$(call step,cluster,$(MAKE) --no-print-directory cluster-short)
	$(call step,update,$(MAKE) --no-print-directory update-short)
	$(call step,upgrade,$(MAKE) --no-print-directory upgrade-short)
	$(call step,replace,$(MAKE) --no-print-directory replace-short)
	$(call step,conformance,$(MAKE) --no-print-directory conformance)
	$(call step,console,$(MAKE) --no-print-directory console)

.PHONY: vet
vet: ## gofmt, go vet, syntax of the scripts
	@bad=$$(gofmt -l .); [ -z "$$bad" ] || { echo "not gofmt-ed (gofmt -w mends it):"; echo "$$bad"; exit 1; }
	go vet ./...
	@for s in bin/*.sh packaging/files/*.sh; do sh -n "$$s"; bash -n "$$s"; done; for s in packaging/*.sh .ci/run; do bash -n "$$s"; done

.PHONY: conformance
conformance: ## the HTTP API request by request, then official clients, against real servers (SHORT=-short for a part)
	go test $(SHORT) -count=1 -p 1 -parallel 16 -timeout 20m $(CONFORMANCE)

.PHONY: conformance-rust
conformance-rust: ## the same for the client for Rust, which takes minutes to build once
	NACTOR_CONFORMANCE_RUST=1 go test -count=1 -parallel 4 -timeout 30m -skip '^TestCluster(Faults|Upgrade|Connections)|^TestGoSDK2' -run '^Test/^(sdk|before)$$/^rust' $(CONFORMANCE)

.PHONY: system
system: ## real servers under load and faults (SHORT=-short for a tenth of the load)
	go test $(SHORT) -count=1 -timeout $(TEST_TIMEOUT) $(SYSTEM)

.PHONY: console
console: ## the web console in a real Chromium: what operators do, accessibility, times with 100,000 instances
	go test $(SHORT) -count=1 -v -timeout $(TEST_TIMEOUT) $(CONSOLE) | grep -v '^=== '

.PHONY: lint-console
lint-console: ## the scripts of the web console, with ESLint (needs npm)
	@mkdir -p target/.lint && cp http/console/lint/* target/.lint
	@npm ci --prefix target/.lint --ignore-scripts --no-audit --no-fund --silent
	target/.lint/node_modules/.bin/eslint --config target/.lint/eslint.config.js http/console/ui

.PHONY: screenshots
screenshots: ## pictures of all pages of the web console, in target/screenshots
	go test -count=1 -run '^TestPages$$' $(CONSOLE) -args -screenshots "$(CURDIR)/target/screenshots"

.PHONY: sim
sim: ## clusters in virtual time with random faults: SEEDS runs from SEED on
	go test -count=1 -run '^TestSim' -timeout $(TEST_TIMEOUT) $(SIM) -args -sim.seeds=$(SEEDS) -sim.seed=$(SEED)

.PHONY: cluster-short
cluster-short: ## real clusters of three on loopback under load and the faults that need no root
	go test -short -count=1 -v -timeout $(TEST_TIMEOUT) $(FAULTS) | grep -vE '^(=== |\s+--- PASS)'

.PHONY: faults
faults: ## all faults, also cut networks and failing disks (needs root; minutes)
	go test -count=1 -v -timeout 60m $(FAULTS)

.PHONY: update-short
update-short: ## clusters of the last release are updated to this one under load, node by node, and go back
	go test -count=1 -v -parallel 4 -timeout $(TEST_TIMEOUT) $(UPDATE) | grep -vE '^(=== |\s+--- PASS)'

.PHONY: update
update: ## the same five times in a row, with time between the nodes
	go test -count=1 -v -parallel 4 -timeout 30m $(UPDATE) -args -rounds 5 -pause 8s | grep -vE '^(=== |\s+--- PASS)'

.PHONY: upgrade-short
upgrade-short: ## real clusters of 1.X upgraded to 2.X and back under load, in short
	go test -short -count=1 -v -run '^TestUpgrade' -timeout $(TEST_TIMEOUT) $(FAULTS) -args -upgrade | grep -vE '^(=== |\s+--- PASS)'

.PHONY: upgrade
upgrade: ## all of the upgrade: ways back, faults at the worst moments, 14,000 instances (root for the cuts)
	go test -count=1 -v -run '^TestUpgrade' -timeout 90m $(FAULTS) -args -upgrade

.PHONY: upgrade-matrix
upgrade-matrix: ## only the ways up and down
	go test -count=1 -v -run '^TestUpgradeMatrix' -timeout 30m $(FAULTS) -args -upgrade

.PHONY: replace-short
replace-short: ## simulated Java nodes are replaced and come back, with some accidents
	go test -count=1 -run '^TestSimulated$$' -timeout $(TEST_TIMEOUT) $(REPLACE)

.PHONY: replace
replace: ## real Java nodes are replaced and come back under load (needs NACOS_1X_HOME), simulated ones with an accident in each step; an hour and a half
	go test -count=1 -v -timeout 150m $(REPLACE)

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
fuzz: ## each fuzz target for FUZZTIME (10s)
	@git grep -lE '^func Fuzz' -- '*_test.go' | xargs -n1 dirname | sort -u | while read -r dir; do \
		grep -hoE '^func Fuzz[A-Za-z0-9_]*' "$$dir"/*_test.go | sed 's/^func //' | sort -u | while read -r f; do \
			echo "== $$dir $$f"; \
			go test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) "./$$dir" </dev/null; \
		done; \
	done

.PHONY: systems
systems: ## compile for macOS and Windows, and look whether all that is linked has a licence that is known
	GOOS=darwin GOARCH=arm64 go build ./cmd/nactor ./cmd/nactor-bench
	GOOS=windows GOARCH=amd64 go build ./cmd/nactor ./cmd/nactor-bench
	go run ./packaging/notices ./cmd/nactor ./cmd/nactor-bench >/dev/null

PREFIX ?= /usr/local
.PHONY: install
install: build ## install the programs and their manual below PREFIX (/usr/local); DESTDIR is for packagers
	install -d "$(DESTDIR)$(PREFIX)/bin" "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	install target/nactor target/nactor-bench "$(DESTDIR)$(PREFIX)/bin"
	target/nactor manual "$(DESTDIR)$(PREFIX)/share"
	packaging/docs.sh "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	install -m 644 LICENSE "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	go run ./packaging/notices ./cmd/nactor ./cmd/nactor-bench >"$(DESTDIR)$(PREFIX)/share/doc/nactor/NOTICES"

.PHONY: dist
dist: ## archives for Linux, macOS and Windows, to unpack over a Nacos or anywhere, in target/dist
	VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) LDFLAGS='$(LDFLAGS)' packaging/archives.sh $(SYSTEMS)

.PHONY: packages
packages: ## a deb and an rpm for this machine's processor, in target/dist
	VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) packaging/packages.sh

.PHONY: packages-try
packages-try: packages ## install, start, update and remove the deb, in a namespace (needs root)
	packaging/try-deb.sh

.PHONY: generate
generate: ## the messages between nodes (needs protoc)
	go generate ./...

.PHONY: clean
clean: ## remove what was built; data/ and logs/ stay
	rm -rf target
