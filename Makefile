# Run make to list the targets. To get started: make demo, make run, make test.
# CONTRIBUTING.md describes the test suites.
SHELL := /bin/bash
.SHELLFLAGS := -o pipefail -ec
.DEFAULT_GOAL := help
# gRPC's trace page uses templates, which keep the linker from dropping unused methods: 8 MB.
# A -tags flag replaces the one in GOFLAGS, and so must repeat it.
TAGS := grpcnotrace
# No VCS stamping: in a container, the checkout may belong to another user. LDFLAGS sets the
# commit instead. Binaries and tests share these flags, so that nothing is compiled twice.
# No DWARF: the linker would discard it.
export GOFLAGS := -buildvcs=false -trimpath -gcflags=all=-dwarf=false -tags=$(TAGS) $(GOFLAGS)
export CGO_ENABLED ?= 0

# A source archive has no .git, and may be unpacked inside another repository. Its commit is
# in cmd/nactor/version.go, and the modification time of its files is the commit time.
git = $(if $(wildcard .git),$(shell git $(1) 2>/dev/null))
VERSION := $(or $(patsubst v%,%,$(call git,describe --tags --match 'v[0-9]*' --dirty)),$(shell cat VERSION))
COMMIT := $(call git,rev-parse HEAD)
SOURCE_DATE_EPOCH ?= $(or $(call git,log -1 --format=%ct),$(shell date -r VERSION +%s))
LDFLAGS := -s -w -X main.version=$(VERSION) $(if $(COMMIT),-X main.revision=$(COMMIT))
# An iteration count by default: with a duration, go test -fuzz may report its own deadline as a failure.
FUZZTIME ?= 20000x
SEEDS ?= 10
SEED ?= 1
DURATION ?= 1h
# The build tag that selects how much of a suite runs: ci or full (see test/harness/tier).
TIER ?= full
SHORT = $(filter ci,$(TIER))
# All packages except those that have their own targets.
UNITS = $$(go list -tags full ./... | grep -vE '^nactor/(docs|test|test/(api|apps|boot|chart|conformance|console|cutover|faults|overload|replace|sim|system|update))$$')
# These start first, so that they do not end up running alone.
SLOWEST := ./test/sim ./http ./persistence/quorum
# .ci/stages sets RESULTS, the directory from which it counts the tests of each target.
GOTEST = $(if $(RESULTS),go tool gotestsum --format standard-quiet --hide-summary skipped --jsonfile $(RESULTS)/$@.json --,go test) -vet=off
# Suites that run real processes mostly wait, and depend on files that the test cache does not track.
SUITE = $(GOTEST) -tags $(TIER),$(TAGS) -count=1 -timeout $(if $(SHORT),15m,60m)

# Compiling and linking take less CPU time with fewer garbage collections.
build target/nactor test race vet lint systems: export GOGC ?= 400

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' Makefile

.PHONY: linux
linux:
	@[ "$$(uname -s)" = Linux ] || { echo "make $(MAKECMDGOALS) needs Linux: run it in a container or a virtual machine" >&2; exit 1; }

.PHONY: demo
demo: target/nactor ## watch three local nodes upgrade from 1.x to 2.0 and back, under load (a minute)
	@exec target/nactor demo

.PHONY: run
run: target/nactor ## build and run a standalone server on 127.0.0.1:8848, with this directory as its home
	@exec target/nactor server -m standalone --home "$(CURDIR)" --set server.address=127.0.0.1

.PHONY: build
build: ## build target/nactor and target/nactor-bench
	$(call compile,./cmd/nactor ./cmd/nactor-bench)

.PHONY: target/nactor
target/nactor:
	$(call compile,./cmd/nactor)

define compile
@[ -e target/nactor ] || echo "With an empty build cache, this takes a few minutes."
go build -ldflags '$(LDFLAGS)' -o target/ $(1)
endef

# make ci leaves the unit tests to its stage units, which runs them all.
.PHONY: test
test: ## run the quick tests, as go test ./... does (before each commit)
	$(GOTEST) -p 4 $(if $(SHORT),./test/...,$(SLOWEST) ./...)

.PHONY: units
units: linux ## run the unit tests, with the slow ones and those that need databases and other programs
	$(GOTEST) -tags $(TIER),$(TAGS) -p 4 -timeout 20m ./persistence/database $(UNITS)

# Stages joined by + run at the same time, because one of them mostly waits. The simulator does not
# mind being slow, so make ci gives it the idle CPU time.

.PHONY: ci
ci: linux ## run the checks that every change must pass (called by .ci/run)
	@TIER=ci SEEDS=4 SEED=2 .ci/stages test '~sim' units lint+chart race system faults update+replace cutover console+conformance

.PHONY: ci-full
ci-full: linux ## run the checks that every release must pass, including the long tests (needs root)
	@TIER=full SEEDS=100 SEED=2 .ci/stages test units lint+chart race system faults update console+sim \
		conformance apps replace cutover boot overload fuzz systems packages-try deploy

.PHONY: vet
vet: ## run gofmt and go vet
	@bad=$$(gofmt -l .); [ -z "$$bad" ] || { echo "not formatted (run gofmt -w):"; echo "$$bad"; exit 1; }
	go vet -tags full,$(TAGS) ./...

.PHONY: lint
lint: vet ## lint Go, the manual, shell scripts, workflows and the console's JavaScript (needs ShellCheck and npm)
	go tool staticcheck -tags full,$(TAGS) ./...
	$(GOTEST) -tags ci,$(TAGS) -count=1 ./docs ./test
	for module in test/harness/clienttest/go*/; do go vet -C "$$module" ./...; done
	shellcheck bin/*.sh deploy/*/*.sh deploy/packaging/files/*.sh test/deploy/*.sh test/boot/*.sh test/boot/testdata/*.sh .ci/*
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/*.yaml
	@mkdir -p target/.lint && cp http/console/lint/* target/.lint
	@npm ci --prefix target/.lint --ignore-scripts --no-audit --no-fund --silent
	target/.lint/node_modules/.bin/eslint --config target/.lint/eslint.config.js http/console/ui

# .ci/run installs Helm there if it is missing.
chart manifest: export PATH := $(PATH):$(CURDIR)/target/.helm/bin

.PHONY: chart
chart: ## lint and test the Helm chart, and check that the Kubernetes manifest is current (needs Helm)
	helm lint --strict --quiet deploy/helm/nactor
	$(SUITE) ./test/chart

.PHONY: manifest
manifest: ## regenerate deploy/kubernetes/nactor.yaml from the Helm chart (needs Helm)
	CI=true go test -tags ci,$(TAGS) -count=1 ./test/chart -run TestManifestIsCurrent -args -update

.PHONY: vulncheck
vulncheck: ## check the binaries for known vulnerabilities (queries the Go vulnerability database)
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/nactor ./cmd/nactor-bench

# make ci runs these packages and tests only without the race detector, which makes them slow and has little to find there.
SEQUENTIAL := bench|cmd/nactor|http/console|internal/(settings|rollout|naming/.*|migrate/bridge/services)|persistence/(file|records)
SLOW_WITH_RACE := SwitchModel|BadInputEverywhere|OpenAPI|ArchiveBombs|Access|EveryWriteIsAudited|NamespaceIsolation|PostgreSQL|MySQLSettings|MySQLWithoutCommonCipher|ClusterLargestConfig|MassOutageIsBounded|InboundTrackerFollowsEveryStream
SLOW_WITH_RACE := $(SLOW_WITH_RACE)|FillingAServiceTakesLinearTime|ReleasedMembers|LogStartsAtAWholeLine|OneStore|LargeTextIsWithinLimits
SLOW_WITH_RACE := $(SLOW_WITH_RACE)|RestoreAccounts|AccountChangesAreDiscarded|NodeThatIsTooFarBehind|RemovalsAreSentLast|SlicesOverALossyLink

# The full tier runs one package per CPU: its longest are CPU-bound, and would spend their timeout waiting for one.
.PHONY: race
race: linux ## run the unit tests with the race detector (needs gcc)
	CGO_ENABLED=1 $(GOTEST) -race -tags $(TIER),$(TAGS) $(if $(SHORT),-skip '^Test($(SLOW_WITH_RACE))$$' -p 4) -timeout 20m \
		$$(echo "$(UNITS)" $(if $(SHORT),| grep -vE '^nactor/($(SEQUENTIAL))$$'))

.PHONY: sim
sim: ## simulate clusters in virtual time with random faults: SEEDS runs, starting at SEED
	$(SUITE) -timeout 90m ./test/sim -args -sim.seeds=$(SEEDS) -sim.seed=$(SEED)

.PHONY: system
system: linux ## test real servers: health checks, switches, backup, import, bridge, databases, scale, the demo
	$(SUITE) -parallel 8 ./test/system

.PHONY: faults
faults: linux ## test faults and the 1.x to 2.0 upgrade on real clusters under load (partitions need root)
	$(SUITE) -parallel 4 -skip '^TestSoak$$' ./test/faults

.PHONY: overload
overload: linux ## overload clusters that have CPU and memory limits, and judge what others notice (needs root, and an idle machine)
	$(SUITE) ./test/overload

.PHONY: soak
soak: linux ## run a cluster under load and faults for DURATION (1h), and check for leaks (some faults need root)
	go test -tags full,$(TAGS) -count=1 -v -timeout 0 -run '^TestSoak$$' ./test/faults -args -soak.duration=$(DURATION)

.PHONY: update
update: linux ## test a rolling upgrade from the last release and its rollback, under load (needs the git history)
	$(SUITE) -parallel 4 ./test/update $(if $(SHORT),,-args -rounds 2 -pause 8s)

.PHONY: replace
replace: linux ## test replacing and rolling back simulated Java nodes, and real ones if NACOS_1X_HOME is set
	$(SUITE) -parallel 4 $(if $(NACOS_1X_HOME),-timeout 150m) ./test/replace

.PHONY: cutover
cutover: linux ## test replacing a simulated Nacos 2.x on all machines at once, and its rollback (needs MariaDB)
	$(SUITE) -parallel 6 ./test/cutover

# The tests have no network, so the binary's modules are downloaded first.
.PHONY: boot
boot: linux target/nactor ## replace, reboot and roll back installations under systemd, cron and supervisord (needs root and MariaDB)
	$(SUITE) -parallel 6 ./test/boot

.PHONY: conformance
conformance: linux ## test the HTTP API request by request, then with the official clients
	$(SUITE) -p 1 -parallel 8 ./test/api ./test/conformance

.PHONY: apps
apps: linux ## count the failed calls of real Spring and Dubbo applications (needs a JDK and Maven); takes FLAGS
	$(SUITE) -v ./test/apps -args $(FLAGS)

.PHONY: console
console: linux ## test the web console in Chromium: workflows and accessibility
	$(SUITE) -parallel 3 ./test/console

.PHONY: screenshots
screenshots: linux ## save screenshots of all console pages and the main dialogs to target/screenshots
	go test -tags ci,$(TAGS) -count=1 ./test/console -args -screenshots "$(CURDIR)/target/screenshots"

.PHONY: bench
bench: linux build ## benchmark a server over HTTP and gRPC against bare servers
	target/nactor-bench

.PHONY: bench-compare
bench-compare: linux build ## compare the CPU time per request of the commit BASE and the working tree (needs the git history); takes FLAGS
	@[ -n '$(BASE)' ] || { echo 'name the commit to compare with: make bench-compare BASE=main' >&2; exit 1; }
	@[ -n '$(COMMIT)' ] || { echo 'BASE is built from the git history, which git cannot read here: use a clone, or run nactor-bench compare on two binaries' >&2; exit 1; }
	@commit=$$(git rev-parse --quiet --verify --end-of-options '$(BASE)^{commit}') || \
		{ echo 'BASE=$(BASE) is not a commit of this clone: correct it, or fetch it' >&2; exit 1; }; \
	base=target/base/$$commit-$$(go env GOOS GOARCH GOVERSION | tr -cs 'a-z0-9.' -)nactor; \
	if [ ! -x "$$base" ]; then \
		echo "building $$base"; \
		source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive "$$commit" | tar -x -C "$$source"; \
		go build -C "$$source" -ldflags '-s -w' -o "$(CURDIR)/$$base" ./cmd/nactor; \
	fi; \
	target/nactor-bench compare base="$$base" new=target/nactor $(FLAGS)

.PHONY: bench-heartbeat
bench-heartbeat: linux build ## check that three nodes hold 100,000 1.x instances while one is killed; FLAGS replaces that case
	target/nactor-bench heartbeat $(or $(FLAGS),--instances 100000 --kill)

.PHONY: bench-cluster
bench-cluster: linux build ## benchmark the overhead of forwarding and double write in three-node clusters
	target/nactor-bench cluster

.PHONY: bench-fleet
bench-fleet: linux build ## benchmark push latency, CPU time and memory of three nodes with 5,000 2.x clients; takes FLAGS
	target/nactor-bench fleet $(FLAGS)

.PHONY: bench-fanout
bench-fanout: linux build ## benchmark one change to 5,000 2.x clients, and 10,000 that reconnect at once
	target/nactor-bench fanout
	target/nactor-bench reconnect

.PHONY: bench-configs
bench-configs: linux build ## benchmark 10,000 configs, and notification latency with 5,000 listeners
	target/nactor-bench configs

.PHONY: bench-go
bench-go: ## run the Go benchmarks of all packages
	go test -tags ci,$(TAGS) -run '^$$' -bench . -benchmem ./...

.PHONY: fuzz
fuzz: ## run each fuzz target for FUZZTIME, such as 20000x or 10m
	@go test -vet=off -list '^Fuzz' $$(grep -rlE '^func Fuzz' --include '*_test.go' . | xargs -n1 dirname | sort -u) | \
		awk '/^Fuzz/ { names[n++] = $$1 } /^ok/ { while (n) print $$2, names[--n] }' | \
		while read -r package name; do \
			echo "$$package $$name"; \
			go test -vet=off -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) "$$package" </dev/null | grep -v '^fuzz: '; \
		done

.PHONY: systems
systems: ## cross-compile and vet for macOS and Windows, tests too, and check the dependencies' licenses
	GOOS=darwin GOARCH=arm64 go vet -tags full,$(TAGS) ./...
	GOOS=windows GOARCH=amd64 go vet -tags full,$(TAGS) ./...
	GOOS=darwin GOARCH=arm64 go build ./cmd/nactor ./cmd/nactor-bench
	GOOS=windows GOARCH=amd64 go build ./cmd/nactor ./cmd/nactor-bench
	go run ./cmd/notices ./cmd/nactor ./cmd/nactor-bench >/dev/null

PREFIX ?= /usr/local
.PHONY: install
install: build ## install the binaries, man pages and docs under PREFIX (/usr/local); honors DESTDIR
	install -d "$(DESTDIR)$(PREFIX)/bin" "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	install target/nactor target/nactor-bench "$(DESTDIR)$(PREFIX)/bin"
	target/nactor manual "$(DESTDIR)$(PREFIX)/share"
	deploy/packaging/docs.sh "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	install -m 644 LICENSE "$(DESTDIR)$(PREFIX)/share/doc/nactor"
	go run ./cmd/notices ./cmd/nactor ./cmd/nactor-bench >"$(DESTDIR)$(PREFIX)/share/doc/nactor/NOTICES"

.PHONY: dist
dist: ## build archives for Linux, macOS and Windows in target/dist; they can be unpacked over Nacos
	VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) LDFLAGS='$(LDFLAGS)' deploy/packaging/archives.sh $(SYSTEMS)

.PHONY: packages
packages: linux ## build a deb and an rpm for this machine's architecture in target/dist
	VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) deploy/packaging/packages.sh

.PHONY: packages-try
packages-try: packages ## test installing, starting, upgrading and removing the deb in a namespace (needs root)
	deploy/packaging/try-deb.sh

DEPLOY ?= alerts logrotate nginx dns checklist systemd container kubernetes kubelet wine
.PHONY: deploy
deploy: packages ## run the files in deploy/ and bin/ with nginx, systemd, Podman, Wine and others (needs root)
	@status=0; for name in $(filter-out $(DEPLOY_SKIP),$(DEPLOY)); do echo "-- $$name"; test/deploy/$$name.sh || status=1; done; exit $$status

.PHONY: generate
generate: ## regenerate the protobuf code (needs protoc)
	go generate ./...

.PHONY: bundles
bundles: ## rebuild the console's CodeMirror and uPlot bundles from their lock file (needs npm)
	@mkdir -p target/.bundles && cp http/console/bundles/* target/.bundles
	npm ci --prefix target/.bundles --ignore-scripts --no-audit --no-fund --silent
	cd target/.bundles && node_modules/.bin/esbuild codemirror.js uplot.js --bundle --minify --format=esm --outdir=../../http/console/ui/vendor
	for f in http/console/ui/vendor/codemirror.js http/console/ui/vendor/uplot.js; do target/.bundles/node_modules/.bin/terser --module -c passes=2 -m -o $$f $$f; done
	cd target/.bundles/node_modules && { LC_ALL=C grep -h '^Copyright' @codemirror/*/LICENSE @lezer/*/LICENSE @marijn/*/LICENSE crelt/LICENSE style-mod/LICENSE w3c-keyname/LICENSE | LC_ALL=C sort -u; \
		sed '1,/^Copyright/d' @codemirror/view/LICENSE; } > ../../../http/console/ui/vendor/LICENSE-codemirror
	cp target/.bundles/node_modules/uplot/LICENSE http/console/ui/vendor/LICENSE-uplot

.PHONY: clean
clean: ## remove the build output; keeps data/ and logs/
	rm -rf target
