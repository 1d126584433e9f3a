# Bare `make` lists the targets. Everything that is started or fetched stays under .run and .bin.

SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS   += --no-print-directory

GO            ?= go
GOLANGCI_LINT := .bin/golangci-lint
GOLANGCI_LINT_VERSION := v2.16.0
GOVULNCHECK   := .bin/govulncheck
GOVULNCHECK_VERSION := v1.11.0
# The vulnerability database as a module: it comes through the module proxy and is the same for everyone.
VULNDB_VERSION := v0.0.0-20261105234957-e22db6528018
RUFF_VERSION  := 0.17.8
MYPY_VERSION  := 2.5.0
NFPM_VERSION  := v2.49.1
GORELEASER_VERSION := v2.20.7
DEVSTACK      := .bin/devstack
RECONCILER    := .bin/reconciler

# make up CLUSTER=1 BROKERS=2 PROXY=1
CLUSTER ?=
PROXY   ?=
BROKERS ?= 1
# make test PKG=./internal/... TESTFLAGS='-run X -v' TIMINGS=1
PKG       ?= ./...
TESTFLAGS ?=
TIMINGS   ?=
# With ONE_BUILD=1, a tier reuses the test packages that the linter has compiled with every build tag.
ONE_BUILD ?=
LINT_TAGS  = $(shell sed -n 's/ //g; s/^build-tags:\[\(.*\)\].*/\1/p' .golangci.yml)
export TEST_SEED  ?= 1
export RAPID_SEED  = $(TEST_SEED)
# make demo DEMOFLAGS='--users 3000 --units 1000'
DEMOFLAGS ?=

# Without paths in what is compiled, all checkouts of a machine share one build cache.
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath
# go-redis makes the compiler generate over a thousand wrapper methods in each package that depends on it.
# Without inlining and debug information these compile much faster. The targets below share one set of
# flags, and so one build cache. `make build`, releases and benchmarks stay optimized.
FAST_GOFLAGS := $(GOFLAGS) '-gcflags=github.com/seckill/reconciler/...=-l -dwarf=false'
$(DEVSTACK) demo lint histories test test-integration test-race test-slow test-matrix test-browser breakages: GOFLAGS := $(FAST_GOFLAGS)
# Compiler, linter and tests are faster when they collect garbage less often.
ROOMY := GOGC=400

SUITE           := $(ROOMY) $(DEVSTACK) test --dir .run/test --for-tests $(if $(TIMINGS),--timings) $(if $(ONE_BUILD),--compiled $(LINT_TAGS))
WITH_TEST_STACK := $(DEVSTACK) with --dir .run/test --for-tests --
# Benchmarks and long runs need servers that behave as in production.
WITH_UNTUNED_STACK := DEVSTACK_TEST_DIR='$(CURDIR)/.run/untuned' $(DEVSTACK) with --dir .run/untuned --for-tests --untuned --
# Most tests wait for a service, so more of them run at a time than two cores would suggest.
SIDE_BY_SIDE    := -p 3 -parallel 4 -timeout 60m
# A slow test runs its own servers and buyers. Twelve at a time starve each other until their daemons time out.
FEW_AT_A_TIME   := -p 2 -parallel 3 -timeout 60m

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z][a-z-]*:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: up
up: $(DEVSTACK) build ## start Redis, PostgreSQL and RocketMQ, write .run/env and the settings in .run (CLUSTER=1, BROKERS=2, PROXY=1)
	@$(DEVSTACK) up $(if $(CLUSTER),--cluster) $(if $(PROXY),--proxy) --brokers $(BROKERS) --binary $(RECONCILER)
	@. .run/env && $(RECONCILER) migrate up --with-reference >/dev/null && echo 'the database schema is up to date' >&2
	@. .run/env && $$PSQL -Xq -v ON_ERROR_STOP=1 -f examples/sql/create_reference_order.sql
	@$(ROOMY) $(GO) build -o .bin/ ./examples/consumer # stands in for a shop's own

.PHONY: down
down: $(DEVSTACK) ## stop what `make up` started and remove its data
	@$(DEVSTACK) down

.PHONY: demo
demo: ## inject faults into a flash sale and watch it recover; writes .run/demo/report.md (DEMOFLAGS='--seed 7')
	@$(ROOMY) $(GO) build -o .bin/ ./cmd/...
	@$(RECONCILER) demo $(DEMOFLAGS)

.PHONY: build
build: ## build the daemon, .bin/reconciler
	@$(ROOMY) $(GO) build -o $(RECONCILER) ./cmd/reconciler

.PHONY: vectors
vectors: ## regenerate contract/vectors.json from the Go code and a real Redis
	@$(GO) test -count 1 -run '^TestVectors' ./contract -update

# make package VERSION=1.2.0 ARCH=arm64
VERSION ?=
ARCH    ?=

.PHONY: package
package: ## build the Debian package, dist/reconciler_*.deb (VERSION=1.2.0 ARCH=arm64)
	@GO='$(GO)' NFPM_VERSION='$(NFPM_VERSION)' deploy/package.sh '$(VERSION)' '$(ARCH)'

.PHONY: image
image: ## build the container image for this machine's architecture, dist/reconciler_*_image.tar
	@GO='$(GO)' deploy/image.sh

# make release GORELEASER=/usr/bin/goreleaser takes an installed one in place of building it.
GORELEASER ?= .bin/goreleaser

.PHONY: release
release: $(filter .bin/%,$(GORELEASER)) ## build a release into dist/: archives for Linux and macOS, Debian packages, the image, checksums
	@GO='$(GO)' NFPM_VERSION='$(NFPM_VERSION)' GORELEASER='$(GORELEASER)' deploy/release.sh

# Nobody runs the result, so the compiler does not optimize.
.PHONY: build-macos
build-macos: ## check that both programs compile for macOS
	@CGO_ENABLED=0 GOOS=darwin GOARCH=arm64 $(ROOMY) $(GO) build -gcflags 'all=-N -l -dwarf=false' -ldflags '-s -w' -o /dev/null ./cmd/...

# An idle broker takes a tenth of a core, so tests that need a second one are integration tests.
.PHONY: test
test: $(DEVSTACK) ## run the quick tests, on real services; with PKG=./lua/... also its integration tests (TESTFLAGS='-run X', TIMINGS=1)
	@$(SUITE) $(if $(filter file,$(origin PKG)),--brokers 1,--with integration) $(PKG) -- $(SIDE_BY_SIDE) $(TESTFLAGS)

.PHONY: test-integration
test-integration: $(DEVSTACK) ## run the integration tests: commands, console, daemon and migrations in detail
	@$(SUITE) --tier integration $(PKG) -- $(SIDE_BY_SIDE) $(TESTFLAGS)

# Nearly all of its time is the compiler's, so that does not optimize.
RACE := -race -gcflags 'all=-N -l -dwarf=false' -timeout 60m
# The packages that have concurrent tests without a service.
RACE_PKG := ./compensator ./fencer ./scanner ./internal/admin ./internal/health/monitor ./internal/health/notify ./internal/daemon/systemd \
	./internal/gateway ./internal/worker ./internal/schedule ./internal/mode ./internal/redisstore ./internal/rocketmq/... ./internal/telemetry
RACE_DAEMON := EveryRowIsDriven|TwoDaemons|OrdersRaceTheFence|ModeIsSwitched|DaemonRestores|ApprovedBeside|LastUnits|Lease|RotatedSecrets

.PHONY: test-race
test-race: export CGO_ENABLED := 1
test-race: $(DEVSTACK) ## run the race detector on concurrent unit tests, and on the client and the daemon with real services
	@$(DEVSTACK) install-compiler
ifeq ($(PKG),./...)
	@$(SUITE) --no-stack $(RACE_PKG) -- $(RACE) -short $(TESTFLAGS)
	@$(SUITE) --with integration ./client -- $(RACE) $(TESTFLAGS)
	@$(SUITE) --with integration ./internal/daemon -- $(RACE) -run '$(RACE_DAEMON)' $(TESTFLAGS)
else
	@$(SUITE) --with integration $(PKG) -- $(RACE) $(TESTFLAGS)
endif

ONLY ?=
.PHONY: test-slow
test-slow: $(DEVSTACK) ## run the slow tests: crashes, failovers, the demo, simulations (ONLY=.ci/slow-tests: those of CI)
	@$(SUITE) --tier slow $(if $(ONLY),--only $(ONLY)) $(PKG) -- $(FEW_AT_A_TIME) $(TESTFLAGS)

PARTS ?= postgres redis setups
.PHONY: test-matrix
test-matrix: $(DEVSTACK) ## test other server versions and topologies; needs micromamba and root (PARTS=redis)
	@.ci/matrix $(PARTS)

HISTORIES ?= 30m
DAYS      ?= 60
NOW       := $(shell date +%s)
SEED      ?= $(NOW)
.PHONY: histories
histories: $(DEVSTACK) ## run at least 200 random fault-injection tests with all faults, plus simulations (HISTORIES=30m DAYS=60 SEED=1)
	@failed=0; \
	TEST_SEED=$(SEED) RAPID_SEED=$(SEED) $(WITH_TEST_STACK) $(GO) test -timeout 0 -count 1 -tags slow -run '^TestSlowRandomHistories$$' ./internal/transfer -histories 800 || failed=1; \
	$(WITH_TEST_STACK) $(GO) test -C internal/dev/tests/histories -timeout 0 -tags slow -run '^TestSlowRandomHistories$$' -histories 200 -duration $(HISTORIES) -seed $(SEED) -shrink 3m || failed=1; \
	$(WITH_TEST_STACK) $(GO) test -C internal/dev/tests/histories -timeout 0 -tags slow -run '^TestSlowRandom(Simulations|Campaigns)$$' -days $(DAYS) -campaigns $(DAYS) -seed $(SEED) -shrink 10m || failed=1; \
	exit $$failed

.PHONY: model
model: ## model-check the protocol with large configurations; needs a few GB of memory
	@$(GO) test -timeout 0 -count 1 -parallel 2 -v ./internal/dev/tests/model -large $(TESTFLAGS)

.PHONY: test-browser
test-browser: $(DEVSTACK) ## test the console in Chromium, also through nginx (TESTFLAGS=-update regenerates docs/images)
	@$(SUITE) --tier matrix ./internal/console -- -timeout 60m $(TESTFLAGS)

.PHONY: test-package
test-package: $(DEVSTACK) ## install, upgrade and purge the package on Debian 12 with systemd (as root)
	@$(SUITE) --tier matrix ./deploy -- -timeout 90m -v -run 'TestMatrix(Package|ComposeFile)' $(TESTFLAGS)

.PHONY: test-image
test-image: $(DEVSTACK) ## run the image's program, and install the chart on an API server (as root; needs micromamba)
	@$(SUITE) --tier matrix ./deploy -- -timeout 90m -v -run 'TestMatrix(Image|Chart)' $(TESTFLAGS)

.PHONY: test-openapi
test-openapi: $(DEVSTACK) ## generate a Python and a Spring client from the gateway's OpenAPI document, and buy with each
	@$(SUITE) --tier matrix --with slow ./internal/dev/tests/examples -- -run 'TestMatrixAGeneratedClient' $(TESTFLAGS)

.PHONY: breakages
breakages: $(DEVSTACK) ## run mutation tests on a copy of the code: the named test must catch each fault
	@$(ROOMY) $(WITH_TEST_STACK) $(GO) test -timeout 0 -count 1 -tags breakages -run '^TestBreakages' -v $(TESTFLAGS) ./internal/dev/tests/breakages

# make soak SOAK=30m
SOAK ?= 10m
.PHONY: soak
soak: $(DEVSTACK) ## soak test: restarts and a hot bucket under load, ten minutes each, and 50 kills (SOAK=30m)
	@$(WITH_UNTUNED_STACK) $(GO) test -timeout 3h -count 1 -parallel 1 -tags slow,matrix -run 'RestartsUnderLoad|HotScope|KilledAgain' -v ./internal/daemon -restarts $(SOAK) -soak $(SOAK) -soak-rate 1000 -kills 50

.PHONY: test-all
test-all: lint test test-integration test-race test-slow ## run lint, test, test-integration, test-race and test-slow

# The script draws a new seed, so it must not inherit this file's default.
STEPS ?=
.PHONY: release-check
release-check: ## run everything that CI skips; takes hours, needs micromamba and root (STEPS='browser package')
	@$(if $(filter file,$(origin TEST_SEED)),env -u TEST_SEED) .ci/release-check $(STEPS)

.PHONY: test-up
test-up: $(DEVSTACK) ## start the shared test stack and leave it running, for manual `go test` runs
	@$(DEVSTACK) up --dir .run/test --for-tests

.PHONY: test-down
test-down: $(DEVSTACK) ## stop the shared test stack
	@$(DEVSTACK) down --dir .run/test

BENCH := $(WITH_UNTUNED_STACK) $(GO) -C bench test -timeout 3h -count 1 -v

.PHONY: bench
bench: $(DEVSTACK) ## benchmark against reference loops, asynq and River; fails on a broken bound; writes bench/daemon-results.md
	@$(BENCH) $(TESTFLAGS) -publish

.PHONY: bench-quick
bench-quick: $(DEVSTACK) ## run the shorter benchmarks; writes nothing (TESTFLAGS='-run Release')
	@$(BENCH) $(TESTFLAGS) -quick

.PHONY: bench-consumer
bench-consumer: $(DEVSTACK) ## compare the built-in consumer with pgbench, and measure its memory and an order's cost; fails on a broken bound
	@$(WITH_UNTUNED_STACK) $(GO) test -timeout 60m -count 1 -tags bench -run '^TestBenchConsumer' -v ./internal/consumer -args $(BENCHFLAGS)

# Each part writes its own section, and has its own flags: make bench-gateway BENCHPARTS=sale BENCHFLAGS='-thousands 100'
BENCHPARTS ?= million cost sale faults crowd sold-out http-cost http-memory http-limit http-lookups http-sale http-recovery http-slow-broker
BENCHFLAGS ?=
bench_part  = $(if $(filter $1,$(BENCHPARTS)),$4 $(GO) test -timeout 60m -count 1 -tags bench -run '^$2$$' -v $3 -args -publish $(BENCHFLAGS) || failed=1;)
.PHONY: bench-gateway
bench-gateway: $(DEVSTACK) ## load-test the gateways; writes bench/gateway-results.md (BENCHPARTS='http-sale http-cost')
	@failed=0; \
	$(call bench_part,million,TestBenchMillion,./internal/dev/tests/rush) \
	$(call bench_part,cost,TestBenchCost,./internal/dev/tests/rush) \
	$(call bench_part,sale,TestBenchSale,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,faults,TestBenchGateway,./client) \
	$(call bench_part,crowd,TestBenchCrowd,./internal/dev/tests/rush) \
	$(call bench_part,sold-out,TestBenchSoldOut,./internal/dev/tests/rush) \
	$(call bench_part,http-cost,TestBenchServiceCost,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,http-memory,TestBenchServiceMemory,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,http-limit,TestBenchServiceAtItsLimit,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,http-lookups,TestBenchServiceLookups,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,http-sale,TestBenchServiceSale,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,http-recovery,TestBenchServiceRecovery,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	$(call bench_part,http-slow-broker,TestBenchServiceWithASlowBroker,./internal/dev/tests/examples,$(WITH_UNTUNED_STACK)) \
	exit $$failed

.PHONY: lint
lint: $(GOLANGCI_LINT) lint-readability lint-java lint-javascript lint-python lint-shell ## run the linters (make lint FIX=1 corrects what it can)
	$(GOLANGCI_LINT) config verify
	$(ROOMY) $(GOLANGCI_LINT) run $(if $(FIX),--fix) ./...
	cd bench && $(ROOMY) $(abspath $(GOLANGCI_LINT)) run $(if $(FIX),--fix) ./...

.PHONY: lint-readability
lint-readability:
	$(GO) run ./internal/dev/devstack/cmd/readability

.PHONY: lint-java
lint-java:
	mvn -q -B -f examples/java checkstyle:check
	mvn -q -B -f examples/spring compile checkstyle:check

GUIDE_PYTHON := examples/python/buy.py

.PHONY: lint-python
lint-python:
	@[ -x .bin/python/bin/pip ] || python3 -m venv .bin/python
	@.bin/python/bin/pip install --quiet --disable-pip-version-check ruff==$(RUFF_VERSION) mypy==$(MYPY_VERSION)
	.bin/python/bin/ruff check --quiet --no-cache internal/dev/tests/examples/testdata/generated_client.py $(GUIDE_PYTHON)
	.bin/python/bin/mypy --strict --cache-dir .bin/python/mypy-cache $(GUIDE_PYTHON)

# It checks a copy, which keeps node_modules out of the examples.
.PHONY: lint-javascript
lint-javascript:
	@mkdir -p .bin/javascript && rm -f .bin/javascript/*.js && cp examples/javascript/*.* .bin/javascript
	@npm --prefix .bin/javascript install --loglevel error --ignore-scripts --no-audit --no-fund >/dev/null
	npm --prefix .bin/javascript run --silent lint

.PHONY: lint-shell
lint-shell: $(DEVSTACK)
	@$(DEVSTACK) install-shellcheck
	shellcheck examples/shell/*.sh

.PHONY: vuln
vuln: $(GOVULNCHECK) ## scan for known vulnerabilities in code that the two programs call
	@db=$$($(GO) mod download -json golang.org/x/vulndb@$(VULNDB_VERSION) | sed -n 's/^\t"Dir": "\(.*\)",$$/\1/p'); \
	$(GOVULNCHECK) -db "file://$$db/data/osv" ./cmd/...

.PHONY: cover
cover: $(DEVSTACK) ## test with coverage of all packages, written to coverage.out
	$(WITH_TEST_STACK) $(GO) test -tags integration $(SIDE_BY_SIDE) -coverpkg ./... -coverprofile coverage.out $(TESTFLAGS) $(PKG)
	$(GO) tool cover -func coverage.out | tail -1

.PHONY: clean
clean: down test-down ## stop all stacks and remove build outputs and downloads
	rm -rf .bin .run dist coverage.out examples/java/*/target examples/spring/target

# Compiling them again is a cache hit if nothing changed.
.PHONY: $(DEVSTACK)
$(DEVSTACK):
	@$(GO) build -o $@ ./internal/dev/devstack/cmd/devstack

# Each tool is built once per version.
.PHONY: $(GOLANGCI_LINT)
$(GOLANGCI_LINT):
	@if ! $@ version --short 2>/dev/null | grep -qx '$(GOLANGCI_LINT_VERSION:v%=%)'; then \
		echo 'building golangci-lint $(GOLANGCI_LINT_VERSION), which takes two minutes once' >&2; \
		$(ROOMY) GOBIN='$(CURDIR)/.bin' $(GO) install -ldflags=-w github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_LINT_VERSION); \
	fi

.PHONY: $(GOVULNCHECK)
$(GOVULNCHECK):
	@if ! $(GO) version -m $@ 2>/dev/null | grep -q 'golang.org/x/vuln[[:space:]]$(GOVULNCHECK_VERSION)'; then \
		GOBIN='$(CURDIR)/.bin' $(GO) install golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION); \
	fi

.PHONY: .bin/goreleaser
.bin/goreleaser:
	@if ! $(GO) version -m $@ 2>/dev/null | grep -q 'goreleaser/v2[[:space:]]$(GORELEASER_VERSION)'; then \
		echo 'building GoReleaser $(GORELEASER_VERSION), which takes a long while once' >&2; \
		$(ROOMY) GOBIN='$(CURDIR)/.bin' $(GO) install -ldflags=-w github.com/goreleaser/goreleaser/v2@$(GORELEASER_VERSION); \
	fi
