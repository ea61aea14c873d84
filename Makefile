# quorate. `make test` needs Go alone; `make check` installs what it needs (Debian).
# The same for all: what one step has compiled the next finds, in any folder. Only the race
# detector needs cgo. The compiler's profile changes every package, so only programs for users have it.
export GOFLAGS := $(GOFLAGS) -buildvcs=false -trimpath -pgo=off
PGO ?= auto
export CGO_ENABLED := $(if $(RACE),1,0)
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS  = -s -w -X main.version=$(VERSION) -X main.revision=$(shell git rev-parse --short HEAD 2>/dev/null)
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
NFPM        = github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
DIST       ?= dist
PLATFORMS  ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64

.PHONY: build demo test check soak lint compile fuzz smoke bench profile package image clean \
	check-tomcat check-interop check-console check-protocols check-packaging check-cluster

build:          ## the static binary, bin/quorate; -v shows progress, which the first time takes a minute
	go build -v -pgo=$(PGO) -ldflags '$(LDFLAGS)' -o bin/quorate ./cmd/quorate

demo: build     ## three replicas, four workers, light traffic, on this machine only
	bin/quorate demo

test:           ## all that needs Go alone; RACE=1 adds the race detector (needs a C compiler)
	go test $(if $(RACE),-race) -parallel 4 -timeout $(if $(RACE),20m,10m) $(or $(PACKAGES),./...)

lint:           ## gofmt, vet, staticcheck
	@files=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$files" || { echo "gofmt would change:"; echo "$$files"; exit 1; }
	go vet -tags check,soak,pages,profile ./...
	go vet -tags planted ./internal/base/planted
	go run $(STATICCHECK) -tags check,soak,pages,profile ./...

compile:        ## programs and tests for the other systems that are served
	GOOS=linux GOARCH=arm64 go vet -buildtag -tags check,soak,pages ./...
	GOOS=darwin GOARCH=arm64 go vet -buildtag ./...

fuzz:           ## each fuzz target for FUZZTIME (10s)
	nice -n 19 .ci/fuzz $(or $(FUZZTIME),10s)

smoke: build    ## a cluster that is broken on purpose, for less than four minutes
	go build -o bin/jepsen-lite ./jepsen-lite
	bin/jepsen-lite smoke --program bin/quorate

# The slow suites are the TestCheck tests. check-cluster takes every one that no other suite selects, so none is left out.
INTEROP   = Tomcat|Connectors|WildFly|WorkersLeave|FromModJK|HTTPD|AJP|OriginTomcat|PathsAtTomcat
CONSOLE   = Console
PROTOCOLS = HTTP2|H2Spec|GoAccess
PACKAGING = Containers|GoInstall|Packages|Units|Alerts|Monitoring
CHECK     = go test -p 1 -tags check -count=1 -timeout 30m -parallel 4 -v ./cmd/quorate/e2e ./proxy ./proxy/corpus

check: build    ## smoke, each fuzz target for FUZZTIME (3s), and all check-* suites; needs Debian and root
	.ci/install check
	$(MAKE) -j 2 smoke fuzz FUZZTIME=$(or $(FUZZTIME),3s)
	$(CHECK) -run '^TestCheck'

check-tomcat:   ## one real Tomcat: registration, sticky sessions, failover
	.ci/install java
	$(CHECK) -run '^TestCheckTomcat$$'

check-interop:  ## real Tomcats, WildFly, httpd and mod_jk
	.ci/install check
	$(CHECK) -run '^TestCheck($(INTEROP))'

check-console:  ## the web console in Chromium
	.ci/install check
	$(CHECK) -run '^TestCheck($(CONSOLE))'

check-protocols: ## h2spec, HTTP/2 clients and access log parsers
	.ci/install check
	$(CHECK) -run '^TestCheck($(PROTOCOLS))'

check-packaging: ## containers, Debian and RPM packages, systemd units, alerts and the dashboard
	.ci/install check
	$(CHECK) -run '^TestCheck($(PACKAGING))'

check-cluster:  ## mixed versions, network and disk faults, memory and request cost
	.ci/install check
	$(CHECK) -run '^TestCheck' -skip '^TestCheck($(INTEROP)|$(CONSOLE)|$(PROTOCOLS)|$(PACKAGING))'

soak: build     ## the long versions: what takes minutes each, and an hour of faults in three pieces
	.ci/install check
	go build -o bin/jepsen-lite ./jepsen-lite
	for piece in 1 2 3; do bin/jepsen-lite run --for 20m --program bin/quorate || exit; done
	bin/jepsen-lite sim --seeds 2000
	$(MAKE) test RACE=1 PACKAGES=./cmd/quorate/e2e
	go test -p 1 -tags soak -count=1 -timeout 90m -v -run '^TestSoak' ./cmd/quorate/e2e ./proxy ./raftnode/... ./jepsen-lite/...

bench: build    ## quorate beside its peers (BENCH=-short: a first look), then the Go benchmarks
	.ci/install bench
	go run ./cmd/bench -proxy-binary bin/quorate $(or $(BENCH),-out docs -json bin/performance.json); code=$$?; \
	go test -run '^$$' -bench . -benchmem ./fsm ./proxy/... ./raftnode && exit $$code

profile:        ## cmd/quorate/default.pgo, by which the compiler optimizes quorate: before a release
	go run ./cmd/bench -profile bin/profile
	cp bin/profile/default.pgo cmd/quorate/default.pgo

package:        ## tar.gz, deb and rpm in dist/, with their checksums (Linux; PLATFORMS=linux/amd64 for one)
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' NFPM=$(NFPM) PGO=$(PGO) DIST='$(DIST)' .ci/package $(PLATFORMS)

image:          ## the container image; GOPROXY names a module proxy of your own
	docker build --build-arg VERSION=$(VERSION) $(if $(GOPROXY),--build-arg GOPROXY=$(GOPROXY)) -t quorate .

clean:
	rm -rf bin dist
