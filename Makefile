# Run `make help` for the targets. `make test` needs only Go; the slow suites install what they need (Debian).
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
# SUITES selects, runs and records the suites in .ci/suites.yaml.
SUITES    = go run ./test/suites
RUN_SUITE = PROGRAM=$(PROGRAM) ALL_PLATFORMS='$(ALL_PLATFORMS)' $(SUITES) run
# RECORD ends the recipe of a target that is also a suite, and notes for `make suites` that it has passed. make
# expands a whole recipe before it runs the first line, so the time and the version are those of the start.
RECORD = @$(SUITES) record $@ $(shell date +%s) $(shell git rev-parse --short=8 HEAD 2>/dev/null)$(if $(shell git status --porcelain --untracked-files=normal 2>/dev/null),-dirty)
# The binary with the race detector has its own name, because other suites run at the same time.
PROGRAM = bin/quorate$(if $(RACE),-race)
# The end-to-end tests share that binary, unless QUORATE_BINARY names another.
WITH_PROGRAM = env QUORATE_BINARY="$${QUORATE_BINARY:-$(CURDIR)/$(PROGRAM)}"
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
ACTIONLINT  = github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
DIST       ?= dist
ALL_PLATFORMS = linux/386 linux/arm linux/arm64 linux/ppc64le linux/s390x windows/amd64 windows/386 \
	darwin/amd64 darwin/arm64 freebsd/amd64 illumos/amd64 solaris/amd64

.DEFAULT_GOAL := build

# `make help` lists the targets in the order of this file.
HELP_MARK := \#\#
.PHONY: $(shell awk -F : '/^[a-z0-9-]+:.*$(HELP_MARK) / { print $$1 }' Makefile)

help:           ## List the targets
	@awk -F ':.*$(HELP_MARK) ' '/^[a-z0-9-]+:.*$(HELP_MARK) / { printf "%-14s %s\n", $$1, $$2 }' Makefile

build:          ## Build the static binary bin/quorate; PGO=auto optimizes it like a release
	go build -v $(if $(RACE),-race) -pgo=$(PGO_FLAG) -ldflags '$(LDFLAGS)' -o $(PROGRAM) ./cmd/quorate

demo: build     ## Run three replicas, four workers and light traffic on this host
	$(PROGRAM) demo

docs:           ## Build the manual as a site with search, in bin/manual (needs Python)
	.ci/docs bin/manual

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

# The race detector needs a C compiler.
# The simulations produce much garbage on small heaps. With the race detector, a larger heap costs too much memory.
test: export GOGC ?= $(if $(RACE),100,400)
test:           ## Run the package tests and the main end-to-end tests; PACKAGES selects some, and RACE=1 detects races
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
test-docs: build docs ## Build the manual, compare it with the code, and follow its tutorials and guides
	$(TEST) -run '^($(shell sed -n 's/^func \(Test[A-Za-z0-9_]*\).*/\1/p' $(DOC_TESTS) | paste -s -d '|' -))$$' $(sort $(dir $(DOC_TESTS)))
	$(TEST) ./test/repocheck
ifeq ($(shell uname),Linux)
	$(TEST_E2E) -run '^Test(Tutorial|Guide)' $(E2E)
	$(WITH_PROGRAM) $(GOTEST) -vet=off -p 1 -tags check -count=1 -timeout 45m -parallel 4 -v $(if $(SHORT),-short) \
		-run '^TestCheckTradesArePublished$$' $(E2E)/scorecard
endif
	$(RECORD)

# The analyzer stringsbuilder is off, because it also rewrites loops that join a few words.
lint:           ## Run gofmt, go vet, go fix, staticcheck and actionlint
	@files=$$(gofmt -l $(filter-out bin/ dist/,$(wildcard */))) || exit; test -z "$$files" || { echo "gofmt would change:"; echo "$$files"; exit 1; }
	go vet -tags e2e,check,soak,pages,profile ./...
	go vet -tags planted ./internal/planted
	go fix -diff -stringsbuilder=false -tags e2e,check,soak,pages,profile ./...
	go run $(STATICCHECK) -tags e2e,check,soak,pages,profile ./...
	go run $(ACTIONLINT)
	$(RECORD)

LIST_ONLY = $(filter-out 0,$(LIST))
check-changed: $(if $(LIST_ONLY),,build) ## Run the suites that the changes since SINCE (main) need; LIST=1 lists them, and FULL=1 runs full forms
	@$(SUITES) $(if $(LIST_ONLY),needed,changed) '$(SINCE)'

suite:          ## Run the suite NAME, such as NAME=check-tomcat; SHORT=1 selects its short form
	@$(RUN_SUITE) '$(NAME)'

suites:         ## List the suites, with their durations and the commits at which they last passed on this host
	@$(SUITES) list

mutate:         ## Plant COUNT (20) bugs in PACKAGES, and list those that the tests miss; SEED selects others
	go run ./test/mutate -count $(or $(COUNT),20) -seed $(or $(SEED),1) -files '$(FILES)' -kinds '$(KINDS)' -since '$(SINCE)' $(PACKAGES)

scorecard:      ## Compare ordinary events with the last two releases and HAProxy; EVENTS='dns' selects some (needs root)
cost:           ## Compare the instructions per request with the last release; COST passes flags to cmd/bench
scorecard cost:
	@$(RUN_SUITE) $@

# The benchmark has its own network namespace. Thousands of connections per second would fill the host's
# connection tracking table, and the kernel would then drop packets.
ISOLATED = unshare --net sh -c 'ip link set lo up && exec "$$@"' sh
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

gate:           ## Run or resume the release check: the short form of each suite for Debian (needs root and an idle host)
check:          ## Run the full forms of the same suites, except soak-* (needs Debian and root); STEPS selects some
soak:           ## Run the soak-* suites (needs Debian and root); STEPS selects some
gate check soak: build
	$(if $(filter gate,$@),SHORT=1) .ci/install check
	$(SUITES) $@ $(STEPS)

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
