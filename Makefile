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
# SHORT=1 selects the short form of a suite.
override export SHORT := $(filter-out 0,$(SHORT))
export CGO_ENABLED := $(if $(RACE),1,0)
VERSION ?= $(shell .ci/version)
LDFLAGS  = -s -w -X main.version=$(VERSION) -X main.revision=$(shell git rev-parse --short=8 HEAD 2>/dev/null)
MAKEFLAGS += --no-print-directory
# GOTEST is go test, but it lists skipped tests and fails on those without an accepted reason.
GOTEST = go run ./test/gotest
# SUITES selects and schedules the suites in .ci/suites.yaml.
SUITES = go run ./test/suites
# RECORD ends the recipe of each suite, and notes for `make suites` that it has passed. make expands a whole
# recipe before it runs the first line, so the time and the version are those of the start.
RECORD = @$(SUITES) record $@ $(shell date +%s) $(shell git rev-parse --short=8 HEAD 2>/dev/null)$(if $(shell git status --porcelain --untracked-files=normal 2>/dev/null),-dirty)
# The binary with the race detector has its own name, because other suites run at the same time.
PROGRAM = bin/quorate$(if $(RACE),-race)
# The end-to-end tests share that binary, unless QUORATE_BINARY names another.
WITH_PROGRAM = env QUORATE_BINARY="$${QUORATE_BINARY:-$(CURDIR)/$(PROGRAM)}"
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
ACTIONLINT  = github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
LAST_RELEASE = eed4144d
DIST       ?= dist
TARGETS    ?= $(if $(SHORT),windows/amd64 darwin/arm64,$(ALL_PLATFORMS))
ALL_PLATFORMS = linux/386 linux/arm linux/arm64 linux/ppc64le linux/s390x windows/amd64 windows/386 \
	darwin/amd64 darwin/arm64 freebsd/amd64 illumos/amd64 solaris/amd64

.DEFAULT_GOAL := build

# `make help` lists the targets in these groups. Any target that is not named here is a suite.
EVERYDAY_TARGETS = help build demo test-short test test-e2e test-docs lint check-changed suites clean
TOOL_TARGETS     = mutate cost bench microbench profile
RELEASE_TARGETS  = gate check soak release package image
ALL_TARGETS      = $(shell awk -F : '/^[a-z0-9-]+:.*$(HELP_MARK) / { print $$1 }' Makefile)
SLOW_SUITES      = $(filter-out $(EVERYDAY_TARGETS) $(TOOL_TARGETS) $(RELEASE_TARGETS),$(ALL_TARGETS))
HELP_MARK       := \#\#
.PHONY: $(ALL_TARGETS) windows-binary
describe = for target in $(1); do awk -F ':.*$(HELP_MARK) ' -v target=$$target '$$1 == target { printf "  %-22s %s\n", $$1, $$2 }' Makefile; done

help:           ## List the targets
	@printf 'Everyday work:\n'; $(call describe,$(EVERYDAY_TARGETS))
	@printf '\nMeasurements:\n'; $(call describe,$(TOOL_TARGETS))
	@printf '\nReleases:\n'; $(call describe,$(RELEASE_TARGETS))
	@printf '\nSlow suites (make check-changed selects those that a change needs; SHORT=1 shortens one):\n'; $(call describe,$(sort $(SLOW_SUITES)))

build:          ## Build the static binary bin/quorate; PGO=auto optimizes it like a release
	go build -v $(if $(RACE),-race) -pgo=$(PGO_FLAG) -ldflags '$(LDFLAGS)' -o $(PROGRAM) ./cmd/quorate

demo: build     ## Run three replicas, four workers and light traffic on this host
	$(PROGRAM) demo

# `make lint` runs go vet.
TEST = $(GOTEST) -vet=off $(if $(RACE),-race -timeout 20m)
# Go's test cache does not notice the variables of the property tests.
UNCACHED = $(if $(filter-out 1,$(RAPID_SEED))$(RAPID_CHECKS),-count=1)
# The tests of these packages often wait for timers or the disk, so they start first, and JOBS exceeds the number of CPUs.
WAITING = ./proxy ./proxy/wire ./raftnode/...
# The tests of the development tools simulate clusters or run other programs, so they belong to test-e2e.
TOOLS   = ./jepsen-lite/... ./cmd/bench/... $(addprefix ./test/,company deploymatrix gotest loadgen mutate)
OTHERS  = $$(go list ./... | grep -vxF "$$(go list $(TOOLS))")
JOBS    = $(shell expr $$(getconf _NPROCESSORS_ONLN) + 2)

# The simulations produce much garbage on small heaps. With the race detector, a larger heap costs too much memory.
test: export GOGC ?= $(if $(RACE),100,400)
test:           ## Run the package tests and the main end-to-end tests; PACKAGES selects some, and RACE=1 adds the race detector (needs a C compiler)
	$(TEST) $(UNCACHED) $(if $(RACE),-parallel 4,-parallel 8 -p $(JOBS)) $(or $(PACKAGES),$(WAITING) $(OTHERS))
	$(RECORD)

test-short:     ## Run only the fastest tests
	go test -short -vet=off $(UNCACHED) $(or $(PACKAGES),./...)

# These tests run other programs, so Go's test cache would miss changes.
E2E          = ./cmd/quorate/e2e
E2E_PACKAGES = $(E2E) $(addprefix $(E2E)/,faults load acme history agent footprint storeddata) \
	./cmd/quorate/app/tls/autotls ./internal/planted $(TOOLS)
TEST_E2E     = $(WITH_PROGRAM) $(TEST) -parallel 4 -tags e2e -count=1
test-e2e: build ## Run the other end-to-end tests and those of the development tools, which also need only Go
	$(TEST_E2E) -skip '^TestGuide' $(or $(PACKAGES),$(E2E_PACKAGES))
	$(RECORD)

# DOC_TESTS are the files of the package tests that read the manual.
DOC_TESTS = $(shell grep -rlE --include='*_test.go' '"(\.\./)+(docs/|README)|"\.\.", "docs"' . | grep -v /repocheck/)
test-docs: build ## Run the tests that compare the manual with the code, check its links and follow its tutorials and guides
	$(TEST) -run '^($(shell sed -n 's/^func \(Test[A-Za-z0-9_]*\).*/\1/p' $(DOC_TESTS) | paste -s -d '|' -))$$' $(sort $(dir $(DOC_TESTS)))
	$(TEST) ./test/repocheck
ifeq ($(shell uname),Linux)
	$(TEST_E2E) -run '^Test(Tutorial|Guide)' $(E2E)
	$(CHECK) -run '^TestCheckTradesArePublished$$' $(E2E)/scorecard
endif
	$(RECORD)

# fsm and config start no goroutines, and repocheck and suites mostly read files.
CONCURRENT = $$(go list ./... | grep -vE '/(fsm|config|repocheck|suites)(/|$$)' | tr '\n' ' ')
COMPONENTS = ./proxy ./proxy/wire ./proxy/http2 ./proxy/pool ./proxy/health ./raftnode ./mcmp ./gossip ./admin ./cmd/quorate/app/server
test-race:      ## Run the tests of all concurrent packages, or of PACKAGES, with the race detector
ifdef PACKAGES
	$(MAKE) test RACE=1
else ifdef SHORT
	$(MAKE) test RACE=1 PACKAGES='-short $(COMPONENTS)'
else
	$(MAKE) test RACE=1 PACKAGES="$(CONCURRENT)"
	$(MAKE) test-e2e RACE=1 PACKAGES=./cmd/quorate/app/tls/autotls
endif
	$(RECORD)

mutate:         ## Plant COUNT (20) random bugs in PACKAGES, and list those that the tests miss; SEED, FILES, KINDS and SINCE select others
	go run ./test/mutate -count $(or $(COUNT),20) -seed $(or $(SEED),1) -files '$(FILES)' -kinds '$(KINDS)' -since '$(SINCE)' $(PACKAGES)

# The analyzer stringsbuilder is off, because it also rewrites loops that join a few words.
lint:           ## Run gofmt, go vet, go fix, staticcheck and actionlint
	@files=$$(gofmt -l $(filter-out bin/ dist/,$(wildcard */))) || exit; test -z "$$files" || { echo "gofmt would change:"; echo "$$files"; exit 1; }
	go vet -tags e2e,check,soak,pages,profile ./...
	go vet -tags planted ./internal/planted
	go fix -diff -stringsbuilder=false -tags e2e,check,soak,pages,profile ./...
	go run $(STATICCHECK) -tags e2e,check,soak,pages,profile ./...
	go run $(ACTIONLINT)
	$(RECORD)

# go vet needs only the types of the packages that it compiles, so they are not optimized.
compile:        ## Run go vet on the code and tests for every platform in TARGETS
	for target in $(TARGETS); do \
		case $$target in linux/*) tags=e2e,check,soak,pages ;; *) tags=e2e ;; esac; \
		echo "$$target"; GOOS=$${target%/*} GOARCH=$${target#*/} go vet -gcflags='all=-N -l -dwarf=false' -tags "$$tags" ./... || exit; \
	done
	$(RECORD)

fuzz:           ## Run each fuzz target for FUZZTIME (10s); PACKAGES selects directories
	nice -n 19 .ci/fuzz $(or $(FUZZTIME),$(if $(SHORT),2s,10s)) $(or $(PACKAGES),$(if $(SHORT),mcmp proxy/http1))
	$(RECORD)

JEPSEN_LITE = go run ./jepsen-lite

# An inconclusive run, as on an overloaded host, exits with 2 and is repeated. `go run` would hide that code.
smoke: build    ## Run jepsen-lite fault injection for about four minutes
	go build -o bin/jepsen-lite ./jepsen-lite
	for attempt in 1 2 3; do \
		bin/jepsen-lite smoke --program $(PROGRAM); status=$$?; \
		[ $$status = 2 ] || break; \
	done; exit $$status
	$(RECORD)

# The short form injects two of the faults that smoke omits.
every-fault: build ## Run jepsen-lite until it has injected each type of fault, and then with the last release
	$(JEPSEN_LITE) run --features all $(if $(SHORT),--faults swap-sites$(COMMA)restart-in-cut-site --for 40s) --program $(PROGRAM)
	$(JEPSEN_LITE) run --old $(LAST_RELEASE) --faults other-version --for 30s --program $(PROGRAM)
	$(RECORD)

SHORT_BUGS = uncommitted-ack,map-order,lagging-info,two-clusters,post-again
self-test:      ## Check that jepsen-lite finds each of its planted bugs
	$(JEPSEN_LITE) self-test $(if $(SHORT),--bug $(SHORT_BUGS))
	$(RECORD)

gate:           ## Run the release check, which is the short form of each suite for Debian, or resume it (needs root and an idle host)
check:          ## Run the full forms of the same suites, except soak-* (needs Debian and root); STEPS selects some
soak:           ## Run the soak-* suites (needs Debian and root); STEPS selects some
gate check soak: build
	$(if $(filter gate,$@),SHORT=1) .ci/install check
	$(SUITES) $@ $(STEPS)

LIST_ONLY = $(filter-out 0,$(LIST))
check-changed: $(if $(LIST_ONLY),,build) ## Run the suites that the changes since SINCE (the main branch) need; LIST=1 only lists them, and FULL=1 runs the full forms
	@$(SUITES) $(if $(LIST_ONLY),needed,changed) '$(SINCE)'

suites:         ## List the suites, with their durations and the commits at which they last passed on this host
	@$(SUITES) list

# The check-* suites are the TestCheck tests. Most have directories, and those that share a package's helpers
# are selected by name. Each suite is one command, so that a failure does not hide the tests after it.
COMMA           = ,
PROXY           = ./proxy ./proxy/corpus
PROXY_PROTOCOLS = ^TestCheck(HTTP2|H2Spec|GoAccess|AccessLog|RateLimit)
LATENCY         = ^TestCheckLatency
KEEPALIVED      = ^TestCheckLatencyAgainstKeepalived
ALERTS          = ^TestCheckAlerts
DNS_01          = ^TestCheckDNS01
TOMCAT          = ^TestCheckTomcat$$
CHECK           = $(WITH_PROGRAM) $(GOTEST) -vet=off -p 1 -tags check -count=1 -timeout 45m -parallel 4 -v $(if $(SHORT),-short)

check-tomcat: build ## Test registration, sticky sessions and failover with one real Tomcat
	.ci/install java
	$(CHECK) -run '$(TOMCAT)' $(E2E)/interop
	$(RECORD)

check-interop: build ## Test with real Tomcat, WildFly, httpd, mod_jk, oauth2-proxy, Keycloak and Gitea
	.ci/install check
	$(CHECK) -timeout 90m -run '^TestCheck' -skip '$(PROXY_PROTOCOLS)|$(LATENCY)|$(ALERTS)|$(TOMCAT)' $(E2E)/interop $(PROXY)
	$(RECORD)

check-alerts: build ## Evaluate the shipped alerts on a table of traffic patterns, in virtual time
	.ci/install alerts
	$(CHECK) -run '$(ALERTS)' ./proxy $(E2E)/packaging
	$(RECORD)

check-sites: build ## Test partitions between two sites with real Tomcat and WildFly; CUTS (10s,45s,7m) selects their durations (needs root)
	.ci/install sites
	QUORATE_CUTS=$(CUTS) $(CHECK) $(E2E)/sites ./test/sitenet
	$(RECORD)

check-zones: build ## Test locality and site maintenance, and compare partitions with httpd; CUTS (10s,7m) selects their durations (needs root)
	.ci/install zones
	QUORATE_CUTS=$(CUTS) $(CHECK) -parallel 2 $(E2E)/zones
	$(RECORD)

scorecard:      ## Compare ordinary events with the last two releases and HAProxy; EVENTS='restarts dns' selects some (needs root)
check-shared-faults: ## Run the scorecard's failures of DNS, databases, storage and links; FAULTS='dns|link-5s' selects some (needs root)
check-shared-faults: EVENTS = $(or $(FAULTS),^(dns|database|threads|storage|link)- ^one-(killed|failing|paused) new-address)
scorecard check-shared-faults: build
	.ci/install scorecard
	QUORATE_EVENTS='$(EVENTS)' QUORATE_CANDIDATE='$(CANDIDATE)' QUORATE_RELEASES='$(RELEASES)' QUORATE_AT_ONCE='$(AT_ONCE)' \
		$(CHECK) -timeout 90m $(E2E)/scorecard $(if $(PUBLISH),-rewrite)
	$(RECORD)

check-agent: build ## Test the agent with Spring Boot, Quarkus and Express
	.ci/install check
	$(CHECK) -parallel 3 -run '^TestCheck' -skip '$(LATENCY)' $(E2E)/agent
	$(RECORD)

check-older-servers: build ## Test with Tomcat 6 to 8.5, JBoss AS 7, WildFly 8 and 10 (needs micromamba)
	.ci/install older-servers
	$(CHECK) -parallel 2 $(E2E)/olderservers
	$(RECORD)

check-console: build ## Test the web console and the affinity cookie in Chromium
	.ci/install check
	$(CHECK) -run '^TestCheck' $(E2E)/console
	$(RECORD)

check-api: build ## Test the OpenAPI description with a validator, schemathesis and a generated Python client (needs root)
	.ci/install api
	$(CHECK) -run '^TestCheck' $(E2E)/openapi
	$(RECORD)

check-protocols: build ## Test with h2spec, HTTP/2 clients, access log parsers and a million rate-limited clients
	.ci/install check
	$(CHECK) -run '$(PROXY_PROTOCOLS)' ./proxy
	$(RECORD)

check-grpc: build ## Test gRPC with grpc-java, grpcio and grpcurl, and HTTP/2 to Tomcat and WildFly (needs root)
	.ci/install grpc
	$(CHECK) -parallel 2 $(E2E)/grpc
	$(RECORD)

check-bystanders: build ## Test that unusual requests and responses harm no other user, with Tomcat, WildFly and grpc-java
	.ci/install java
	$(CHECK) $(E2E)/bystanders
	$(RECORD)

check-packaging: build ## Test containers, Debian and RPM packages, systemd units and the dashboard
	.ci/install check
	$(CHECK) -timeout 90m -skip '$(ALERTS)' $(E2E)/packaging
	$(RECORD)

check-cluster: build ## Test upgrades, network and disk faults, the history, balancing, memory and allocations
	.ci/install check
	$(CHECK) -p 2 -run '^TestCheck' -skip '$(LATENCY)' $(addprefix $(E2E)/,faults upgrades history footprint load) ./raftnode
	$(RECORD)

check-deployments: build ## Run every combination of deployment method, version and conditions, and 20,000 random companies
	GOGC=800 $(CHECK) -run '^TestCheck' ./test/deploymatrix ./test/company
	$(RECORD)

check-latency: build ## Test that slow clients, faulty workers and overload delay no others, and time failovers (needs root and an idle host)
	.ci/install check
	$(CHECK) -run '$(LATENCY)' -skip '$(KEEPALIVED)' $(addprefix $(E2E)/,load faults floatingips agent) ./proxy ./raftnode
	$(RECORD)

check-floating-ips: build ## Compare floating IPs with keepalived under faults, RUNS (2) times (needs root and an idle host)
	.ci/install front-ends
	QUORATE_RUNS=$(RUNS) $(CHECK) -parallel 8 -run '$(KEEPALIVED)|^TestCheck(FloatingIP|HAProxy)' $(E2E)/floatingips
	$(RECORD)

check-acme: build ## Renew 60-second certificates for ten minutes while leaders are killed
	$(CHECK) -run '^TestCheck' -skip '$(DNS_01)' $(E2E)/acme
	$(RECORD)

check-dns-01: build ## Obtain wildcard certificates with Pebble and BIND, by both providers and under faults (needs root)
	.ci/install dns
	go mod download
	$(ISOLATED) $(CHECK) -run '$(DNS_01)' $(E2E)/acme
	$(RECORD)

check-kubernetes: build ## Test the Helm chart on a disposable Kubernetes node (needs root and micromamba)
	.ci/install java
	.ci/install kubernetes
	$(E2E)/agent/testdata/shop-root.sh bin/shop-root
	SHOP_ROOT="$(CURDIR)/bin/shop-root" $(CHECK) -exec '$(CURDIR)/deploy/helmtest/node.sh run' ./deploy/helmtest
	$(RECORD)

# The platform tests run on Linux, and start the other platforms' binaries through Wine and qemu.
CHECK_PLATFORMS = QUORATE_WINDOWS_BINARY="$(CURDIR)/bin/quorate-wine.exe" QUORATE_S390X_BINARY="$(CURDIR)/bin/quorate-s390x" \
	.ci/wine env GOOS=linux $(CHECK) $(E2E)/platforms

windows-binary: build
	.ci/install emulators
	.ci/wine go build -o bin/quorate-wine.exe ./cmd/quorate

check-windows: windows-binary ## Run the short tests, a cluster and the service under Wine
	.ci/wine go test -short $(or $(PACKAGES),./...)
	.ci/wine go test -run '^TestFileCompaction' ./raftnode/internal/logstore
	$(CHECK_PLATFORMS) -run '^TestWindows'
	$(RECORD)

check-mixed-platforms: windows-binary ## Test one cluster of Linux, Windows under Wine and s390x under qemu
	GOARCH=s390x go build -o bin/quorate-s390x ./cmd/quorate
	$(CHECK_PLATFORMS) -run '^TestMixedPlatforms'
	$(RECORD)

check-386: build ## Run the short tests as 32-bit code, and a cluster of 32-bit and 64-bit replicas (needs an amd64 kernel)
	GOARCH=386 go test -vet=off -short $(or $(PACKAGES),$(if $(SHORT),./fsm ./raftnode ./proxy/wire,./...))
	GOARCH=386 go build -o bin/quorate-386 ./cmd/quorate
	QUORATE_386_BINARY="$(CURDIR)/bin/quorate-386" $(CHECK) -run '^TestMixedWordSizes' $(E2E)/platforms
	$(RECORD)

# ISOLATED runs a command in a new network namespace. Thousands of connections per second would fill the
# host's connection tracking table, and the kernel would then drop packets.
ISOLATED = unshare --net sh -c 'ip link set lo up && exec "$$@"' sh

soak-faults: build ## Run jepsen-lite fault injection three times for FAULT_TIME (20m)
	status=0; for piece in 1 $(if $(SHORT),,2 3); do \
		$(JEPSEN_LITE) run --for $(or $(FAULT_TIME),$(if $(SHORT),20s --faults kill-leader$(COMMA)freeze,20m)) --program $(PROGRAM) || status=1; \
	done; exit $$status
	$(RECORD)

soak-sim:       ## Run the simulator with SEEDS (2000) random seeds
	$(JEPSEN_LITE) sim --seeds $(or $(SEEDS),$(if $(SHORT),10,2000))
	$(RECORD)

soak-race:      ## Run the end-to-end tests with the race detector
	$(MAKE) test-e2e RACE=1 $(if $(SHORT),PACKAGES='-run TestRollingRestartLoses $(E2E)/faults')
	$(RECORD)

soak-random:    ## Run the short tests three times with random seeds
	RAPID_SEED=0 go test -vet=off -short $(if $(SHORT),-count=1 ./fsm ./mcmp ./proxy/route,-count=3 ./...)
	$(RECORD)

# Most long tests repeat a scenario of another suite at a larger size. The short form has two of the others.
SOAK = $(WITH_PROGRAM) $(GOTEST) -vet=off -p 1 -tags soak -count=1 -timeout 90m -v
soak-tests: build ## Run the long tests (needs an idle host)
	.ci/install check
ifdef SHORT
	$(SOAK) -run '^TestSoak(DeadVoter|RunDetects)' ./jepsen-lite ./jepsen-lite/sim
else
	$(SOAK) -run '^TestSoak' $(E2E)/... ./proxy ./raftnode/... ./jepsen-lite/...
endif
	$(RECORD)

check-scale:    ## Count the work per worker and per rule in a small and a large cluster (needs root)
	$(ISOLATED) $(CHECK) $(E2E)/scale
	$(RECORD)

check-growth: build ## Measure the commands, API routes and console pages in a usual cluster and in larger ones
	$(CHECK) $(E2E)/growth
	$(RECORD)

cost:           ## Compare the instructions per request with the last release; COST passes flags to cmd/bench
	.ci/install cost
	go run ./cmd/bench -cost $(LAST_RELEASE) $(if $(SHORT),-short) $(COST)
	$(RECORD)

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

release: PLATFORMS ?= linux/amd64 $(filter-out windows/386,$(ALL_PLATFORMS))
package: PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
release:        ## Write archives, deb and rpm packages, SBOMs and checksums for all platforms to dist/
package:        ## The same for 64-bit Linux and macOS only (PLATFORMS=linux/amd64 selects one platform)
release package:
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' PGO=$(PGO_FLAG) DIST='$(DIST)' .ci/release $(PLATFORMS)

image:          ## Build the container image; GOPROXY selects a module proxy
	docker build --build-arg VERSION=$(VERSION) $(if $(GOPROXY),--build-arg GOPROXY=$(GOPROXY)) -t quorate .

clean:          ## Remove bin/ and dist/
	rm -rf bin dist
