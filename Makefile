# Run `make help` for the targets. `make test` needs only Go; the check targets install what they need (Debian).
# All targets use the same flags, so that they share the build cache. Only the race detector needs cgo.
# The compiler collects garbage only near its memory limit, which saves CPU time. Its output is the same.
# bin/quorate and the test binaries are stripped, so the compiler need not generate debug information.
export GOFLAGS := $(GOFLAGS) -buildvcs=false -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=off GOMEMLIMIT=600MiB'
# Profile-guided optimization recompiles every package, so only releases and benchmarks default to PGO=auto.
# The profile is not named default.pgo, because every go build would then use it.
PROFILE  = cmd/quorate/cpu.pgo
PGO_FLAG = $(patsubst auto,$(PROFILE),$(or $(PGO),off))
release package: PGO ?= auto
# Property tests use a fixed seed, so that a run can be repeated. RAPID_SEED=0 selects a random one.
export RAPID_SEED ?= 1
override export RACE := $(filter-out 0,$(RACE))
export CGO_ENABLED := $(if $(RACE),1,0)
VERSION ?= $(shell .ci/version)
LDFLAGS  = -s -w -X main.version=$(VERSION) -X main.revision=$(shell git rev-parse --short=8 HEAD 2>/dev/null)
MAKEFLAGS += --no-print-directory
# GOTEST is go test, but it lists skipped tests and fails on those without an accepted reason.
GOTEST = go run ./internal/testutil/gotest
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
ACTIONLINT  = github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
LAST_RELEASE = 335a40dc
DIST       ?= dist
TARGETS    ?= linux/386 linux/arm linux/arm64 linux/ppc64le linux/s390x windows/amd64 windows/386 \
	darwin/amd64 darwin/arm64 freebsd/amd64 illumos/amd64 solaris/amd64

.PHONY: help build demo test test-short test-e2e test-race mutate gate every-fault self-test check soak lint compile fuzz smoke cost bench microbench profile release package image clean \
	check-tomcat check-alerts check-interop check-sites check-zones scorecard check-shared-faults check-older-servers check-console check-api check-protocols check-grpc check-bystanders check-packaging check-cluster check-deployments check-latency check-floating-ips check-acme check-kubernetes \
	windows-binary check-windows check-mixed-platforms check-scale check-386 soak-faults soak-sim soak-race soak-random soak-tests

.DEFAULT_GOAL := build

# `make help` lists the targets in these groups. Any target that is not named here is a suite.
EVERYDAY_TARGETS = help build demo test-short test test-e2e lint clean
TOOL_TARGETS     = mutate cost bench microbench profile
RELEASE_TARGETS  = gate check soak release package image
ALL_TARGETS      = $(shell awk -F : '/^[a-z0-9-]+:.*$(HELP_MARK) / { print $$1 }' Makefile)
SLOW_SUITES      = $(filter-out $(EVERYDAY_TARGETS) $(TOOL_TARGETS) $(RELEASE_TARGETS),$(ALL_TARGETS))
HELP_MARK       := \#\#
describe = for target in $(1); do awk -F ':.*$(HELP_MARK) ' -v target=$$target '$$1 == target { printf "  %-22s %s\n", $$1, $$2 }' Makefile; done

help:           ## List the targets
	@printf 'Everyday work:\n'; $(call describe,$(EVERYDAY_TARGETS))
	@printf '\nMeasurements:\n'; $(call describe,$(TOOL_TARGETS))
	@printf '\nReleases:\n'; $(call describe,$(RELEASE_TARGETS))
	@printf '\nSlow suites (CONTRIBUTING.md lists which a change needs):\n'; $(call describe,$(sort $(SLOW_SUITES)))

build:          ## Build the static binary bin/quorate; PGO=auto optimizes it like a release
	go build -v $(if $(RACE),-race) -pgo=$(PGO_FLAG) -ldflags '$(LDFLAGS)' -o bin/quorate ./cmd/quorate

demo: build     ## Run three replicas, four workers and light traffic on this host
	bin/quorate demo

# `make lint` runs go vet.
TEST = $(GOTEST) -vet=off $(if $(RACE),-race -timeout 20m)
# Go's test cache does not notice the variables of the property tests.
UNCACHED = $(if $(filter-out 1,$(RAPID_SEED))$(RAPID_CHECKS),-count=1)
# The tests of these packages often wait for timers or the disk, so they start first, and JOBS exceeds the number of CPUs.
WAITING = ./proxy ./proxy/wire ./raftnode/...
# The tests of the development tools simulate clusters or run other programs, so they belong to test-e2e.
TOOLS   = ./jepsen-lite/... ./cmd/bench/... $(addprefix ./internal/testutil/,company deploymatrix gotest loadgen mutate)
OTHERS  = $$(go list ./... | grep -vxF "$$(go list $(TOOLS))")
JOBS    = $(shell expr $$(getconf _NPROCESSORS_ONLN) + 2)

# The simulations produce much garbage on small heaps. With the race detector, a larger heap costs too much memory.
test: export GOGC ?= $(if $(RACE),100,400)
test:           ## Run the package tests and the main end-to-end tests; PACKAGES selects some, and RACE=1 adds the race detector (needs a C compiler)
	$(TEST) $(UNCACHED) $(if $(RACE),-parallel 4,-parallel 8 -p $(JOBS)) $(or $(PACKAGES),$(WAITING) $(OTHERS))

test-short:     ## Run only the fastest tests
	go test -short -vet=off $(UNCACHED) $(or $(PACKAGES),./...)

# These tests run other programs, so Go's test cache would miss changes.
E2E_PACKAGES = $(E2E) $(E2E)/agent ./internal/app/autotls ./internal/base/planted ./internal/testutil/apicompat $(TOOLS)
test-e2e: build ## Run the other end-to-end tests and those of the development tools, which also need only Go
	QUORATE_BINARY="$(CURDIR)/bin/quorate" $(TEST) -parallel 4 -tags e2e -count=1 $(or $(PACKAGES),$(E2E_PACKAGES))

# fsm and config start no goroutines, and repocheck only reads the sources.
test-race:      ## Run the tests of all concurrent packages with the race detector
	$(MAKE) test RACE=1 PACKAGES="$$(go list ./... | grep -vE '/(fsm|config|repocheck)(/|$$)' | tr '\n' ' ')"
	$(MAKE) test-e2e RACE=1 PACKAGES=./internal/app/autotls

mutate:         ## Plant COUNT (20) random bugs in PACKAGES, and list those that the tests miss; SEED, FILES, KINDS and SINCE select others
	go run ./internal/testutil/mutate -count $(or $(COUNT),20) -seed $(or $(SEED),1) -files '$(FILES)' -kinds '$(KINDS)' -since '$(SINCE)' $(PACKAGES)

lint:           ## Run gofmt, go vet, staticcheck and actionlint
	@files=$$(gofmt -l $(filter-out bin/ dist/,$(wildcard */))) || exit; test -z "$$files" || { echo "gofmt would change:"; echo "$$files"; exit 1; }
	go vet -tags e2e,check,soak,pages,profile ./...
	go vet -tags planted ./internal/base/planted
	go run $(STATICCHECK) -tags e2e,check,soak,pages,profile ./...
	go run $(ACTIONLINT)

# go vet needs only the types of the packages that it compiles, so they are not optimized.
compile:        ## Run go vet on the code and tests for every platform in TARGETS
	for target in $(TARGETS); do \
		case $$target in linux/*) tags=e2e,check,soak,pages ;; *) tags=e2e ;; esac; \
		echo "$$target"; GOOS=$${target%/*} GOARCH=$${target#*/} go vet -gcflags='all=-N -l -dwarf=false' -tags "$$tags" ./... || exit; \
	done

fuzz:           ## Run each fuzz target for FUZZTIME (10s)
	nice -n 19 .ci/fuzz $(or $(FUZZTIME),10s)

smoke: build    ## Run jepsen-lite fault injection for about four minutes
	go build -o bin/jepsen-lite ./jepsen-lite
	bin/jepsen-lite smoke --program bin/quorate

every-fault: build ## Run jepsen-lite until it has injected each type of fault, and then with the last release
	go build -o bin/jepsen-lite ./jepsen-lite
	bin/jepsen-lite run --features all --program bin/quorate
	bin/jepsen-lite run --old $(LAST_RELEASE) --faults other-version --for 30s --program bin/quorate

self-test:      ## Check that jepsen-lite finds each of its planted bugs
	go run ./jepsen-lite self-test

# The slow suites are the TestCheck tests. Most have a directory, and those that share a package's helpers
# are selected by name. Each suite is one command, so that a failure does not hide the tests after it.
E2E             = ./cmd/quorate/e2e
PROXY           = ./proxy ./proxy/corpus
PROXY_PROTOCOLS = ^TestCheck(HTTP2|H2Spec|GoAccess|AccessLog|RateLimit)
GRPC            = ^TestCheckGRPC
LATENCY         = ^TestCheckLatency
SOAK            = $(GOTEST) -p 1 -tags soak -count=1 -v
CHECK           = $(GOTEST) -p 1 -tags check -count=1 -timeout 45m -parallel 4 -v $(if $(SHORT),-short)

# A plus sign joins suites that run at the same time. One of each pair mostly waits.
gate: STEPS ?= lint test test-e2e test-race self-test every-fault check-interop check-cluster+check-packaging \
	check-grpc check-agent soak-sim check-bystanders check-latency
gate: export SEEDS ?= 100
gate:           ## Run the release check, or resume it (needs Debian, root and an idle machine); STEPS selects some
	.ci/install check
	SUITES='lint test test-e2e $(SLOW_SUITES)' .ci/gate $(STEPS)

check: STEPS ?= compile check-386 smoke fuzz check-interop check-sites check-zones scorecard check-agent check-console check-api check-protocols check-grpc check-bystanders check-packaging check-cluster check-deployments check-latency
check: export FUZZTIME ?= 3s
soak: STEPS ?= soak-faults soak-sim soak-race soak-random soak-tests check-scale
check:          ## Run compile, smoke, brief fuzzing and the check-* suites (needs Debian and root); STEPS selects some
soak:           ## Run the soak-* suites and check-scale (needs Debian and root); STEPS selects some
check soak:
	.ci/install check
	.ci/steps $(STEPS)

check-tomcat:   ## Test registration, sticky sessions and failover with one real Tomcat
	.ci/install java
	$(CHECK) -run '^TestCheckTomcat$$' $(E2E)/interop

check-interop:  ## Test with real Tomcat, WildFly, httpd, mod_jk, oauth2-proxy, Keycloak and Gitea
	.ci/install check
	$(CHECK) -timeout 90m -run '^TestCheck' -skip '$(PROXY_PROTOCOLS)|$(LATENCY)' $(E2E)/interop $(PROXY)

# check-interop and check-packaging include these tests.
check-alerts:   ## Evaluate the shipped alerts on a table of traffic patterns, in virtual time
	.ci/install alerts
	$(CHECK) -run '^TestCheckAlerts' ./proxy $(E2E)/packaging

check-sites:    ## Test partitions between two sites with real Tomcat and WildFly; CUTS (10s,45s,7m) selects their durations (needs root)
	.ci/install sites
	QUORATE_CUTS=$(CUTS) $(CHECK) $(E2E)/sites ./internal/testutil/sitenet

check-zones:    ## Test locality and site maintenance, and compare partitions with httpd; CUTS (10s,7m) selects their durations (needs root)
	.ci/install zones
	QUORATE_CUTS=$(CUTS) $(CHECK) -parallel 2 $(E2E)/zones

scorecard:      ## Compare ordinary events with the last two releases and HAProxy; EVENTS='restarts dns' selects some (needs root)
check-shared-faults: ## Run the scorecard's failures of DNS, databases, storage and links; FAULTS='dns|link-5s' selects some (needs root)
check-shared-faults: EVENTS = $(or $(FAULTS),^(dns|database|threads|storage|link)- ^one-(killed|failing|paused) new-address)
scorecard check-shared-faults:
	.ci/install scorecard
	QUORATE_EVENTS='$(EVENTS)' QUORATE_CANDIDATE='$(CANDIDATE)' QUORATE_RELEASES='$(RELEASES)' \
		$(CHECK) -timeout 90m $(E2E)/scorecard $(if $(PUBLISH),-rewrite)

check-agent:    ## Test the agent with Spring Boot, Quarkus and Express
	.ci/install check
	$(CHECK) -parallel 3 -run '^TestCheck' -skip '$(LATENCY)' $(E2E)/agent

check-older-servers: ## Test with Tomcat 6 to 8.5, JBoss AS 7, WildFly 8 and 10 (needs micromamba; not part of make check)
	.ci/install older-servers
	$(CHECK) -parallel 2 $(E2E)/olderservers

check-console:  ## Test the web console in Chromium
	.ci/install check
	$(CHECK) -run '^TestCheck' $(E2E)/console

check-api: build ## Test the OpenAPI description with a validator, schemathesis and a generated Python client (needs root)
	.ci/install api
	QUORATE_BINARY="$(CURDIR)/bin/quorate" $(CHECK) -run '^TestCheck' $(E2E)/openapi

check-protocols: ## Test with h2spec, HTTP/2 clients, access log parsers and a million rate-limited clients
	.ci/install check
	$(CHECK) -run '$(PROXY_PROTOCOLS)' $(PROXY)

check-grpc:     ## Test gRPC with grpc-java, grpcio and grpcurl, and HTTP/2 to Tomcat and WildFly (needs root)
	.ci/install grpc
	$(CHECK) -run '$(GRPC)|^TestCheckH2Worker' $(E2E) $(E2E)/h2workers

check-bystanders: ## Test that unusual requests and responses harm no other user, with Tomcat, WildFly and grpc-java
	.ci/install java
	$(CHECK) $(E2E)/bystanders

check-packaging: ## Test containers, Debian and RPM packages, systemd units, alerts and the dashboard
	.ci/install check
	$(CHECK) -timeout 90m -run '^TestCheck' $(E2E)/packaging

check-cluster:  ## Test mixed versions, network and disk faults, memory and allocations
	.ci/install check
	$(CHECK) -run '^TestCheck' -skip '$(GRPC)|$(LATENCY)' $(E2E) ./raftnode

check-deployments: ## Run every combination of deployment method, version and conditions, and 20,000 random companies
	GOGC=800 $(CHECK) -run '^TestCheck' ./internal/testutil/deploymatrix ./internal/testutil/company

check-latency:  ## Test that slow clients, faulty workers and overload delay no others, and time failovers (needs root and an idle machine)
	.ci/install check
	$(CHECK) -run '$(LATENCY)' $(E2E) $(E2E)/agent ./proxy ./raftnode

check-floating-ips: ## Compare floating IPs with keepalived under faults, RUNS (2) times (needs root and an idle machine)
	.ci/install front-ends
	QUORATE_RUNS=$(RUNS) $(CHECK) -parallel 7 -run '^TestCheck(LatencyAgainstKeepalived|HAProxyInFront)$$' $(E2E)
	$(CHECK) -run '^TestCheckFloatingIP(Move|Lifetime|Problems|ClientNetwork)' $(E2E)
	$(CHECK) -parallel 5 -run '^TestCheckFloatingIPStandbyGaps$$' $(E2E)

check-acme:     ## Renew 60-second certificates for ten minutes while leaders are killed
	$(SOAK) -timeout 30m -run '^TestSoakACME' $(E2E)

check-kubernetes: build ## Test the Helm chart on a disposable Kubernetes node (needs root; not part of make check)
	.ci/install java
	.ci/install kubernetes
	$(E2E)/agent/testdata/shop-root.sh bin/shop-root
	SHOP_ROOT="$(CURDIR)/bin/shop-root" QUORATE_BINARY="$(CURDIR)/bin/quorate" $(CHECK) -exec '$(CURDIR)/deploy/helmtest/node.sh run' ./deploy/helmtest

# The platform tests run on Linux, and start the other platforms' binaries through Wine and qemu.
CHECK_PLATFORMS = QUORATE_WINDOWS_BINARY="$(CURDIR)/bin/quorate-wine.exe" QUORATE_S390X_BINARY="$(CURDIR)/bin/quorate-s390x" \
	.ci/wine env GOOS=linux $(CHECK) $(E2E)/platforms

windows-binary:
	.ci/install emulators
	.ci/wine go build -o bin/quorate-wine.exe ./cmd/quorate

check-windows: windows-binary ## Run the short tests, a cluster and the service under Wine (not part of make check)
	.ci/wine go test -short $(or $(PACKAGES),./...)
	.ci/wine go test -run '^TestFileCompaction' ./raftnode/internal/logstore
	$(CHECK_PLATFORMS) -run '^TestWindows'

check-mixed-platforms: windows-binary ## Test one cluster of Linux, Windows under Wine and s390x under qemu (not part of make check)
	GOARCH=s390x go build -o bin/quorate-s390x ./cmd/quorate
	$(CHECK_PLATFORMS) -run '^TestMixedPlatforms'

check-386:      ## Run the short tests as 32-bit code, and a cluster of 32-bit and 64-bit replicas (needs an amd64 kernel)
	GOARCH=386 go test -short $(or $(PACKAGES),./...)
	GOARCH=386 go build -o bin/quorate-386 ./cmd/quorate
	QUORATE_386_BINARY="$(CURDIR)/bin/quorate-386" $(CHECK) -run '^TestMixedWordSizes' $(E2E)/platforms

# ISOLATED runs a command in a new network namespace. Thousands of connections per second would fill the
# host's connection tracking table, and the kernel would then drop packets.
ISOLATED = unshare --net sh -c 'ip link set lo up && exec "$$@"' sh

soak-faults: build ## Run jepsen-lite fault injection three times for FAULT_TIME (20m)
	go build -o bin/jepsen-lite ./jepsen-lite
	status=0; for piece in 1 2 3; do bin/jepsen-lite run --for $(or $(FAULT_TIME),20m) --program bin/quorate || status=1; done; exit $$status

soak-sim:       ## Run the simulator with SEEDS (2000) random seeds
	go build -o bin/jepsen-lite ./jepsen-lite
	bin/jepsen-lite sim --seeds $(or $(SEEDS),2000)

soak-race:      ## Run the end-to-end tests with the race detector
	$(MAKE) test-e2e RACE=1

soak-random:    ## Run the short tests three times with random seeds
	RAPID_SEED=0 go test -short -count=3 ./...

soak-tests:     ## Run the long tests (needs an idle machine)
	.ci/install check
	$(SOAK) -timeout 90m -run '^TestSoak' -skip '^TestSoakScale' $(E2E)/... ./proxy ./raftnode/... ./jepsen-lite/...

check-scale:    ## Compare the CPU time per worker and per rule at 1,000 and 10,000 (needs root and an idle machine)
	$(ISOLATED) $(SOAK) -timeout 120m -run '^TestSoakScale' $(E2E)

cost:           ## Compare the instructions per request with the baseline; COST passes flags to cmd/bench
	.ci/install cost
	go run ./cmd/bench -cost cmd/bench/cost-baseline.json $(COST)

bench:          ## Benchmark against other proxies and update docs/performance.md (BENCH=-short for a quick run)
	$(MAKE) build PGO=$(or $(PGO),auto)
	.ci/install bench
	go build -o bin/bench ./cmd/bench
	$(ISOLATED) bin/bench -proxy-binary bin/quorate $(or $(BENCH),-pinned yes -out docs -json bin/performance.json)

microbench:     ## Run the Go benchmarks
	go test -run '^$$' -bench . -benchmem ./fsm ./proxy/... ./raftnode

profile:        ## Record the profile for profile-guided optimization, before a release
	go run ./cmd/bench -profile bin/profile
	cp bin/profile/cpu.pgo $(PROFILE)

release: PLATFORMS ?= linux/amd64 $(filter-out windows/386,$(TARGETS))
package: PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
release:        ## Write archives, deb and rpm packages, SBOMs and checksums for all platforms to dist/
package:        ## The same for 64-bit Linux and macOS only (PLATFORMS=linux/amd64 selects one platform)
release package:
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' PGO=$(PGO_FLAG) DIST='$(DIST)' .ci/release $(PLATFORMS)

image:          ## Build the container image; GOPROXY selects a module proxy
	docker build --build-arg VERSION=$(VERSION) $(if $(GOPROXY),--build-arg GOPROXY=$(GOPROXY)) -t quorate .

clean:          ## Remove bin/ and dist/
	rm -rf bin dist
