# The test suites, their commands, and the changes that need them. `make suite NAME=...` runs one suite.
# `make suites`, `make gate`, `make check`, `make soak` and `make check-changed` also read this file.

# Bash runs these definitions before the commands of each suite, in the root of the repository, and stops at
# the first command that fails. The environment has the variables of make's command line, such as SHORT, and
# PROGRAM and ALL_PLATFORMS from the Makefile.
definitions: |
  LAST_RELEASE=${LAST_RELEASE:-eed4144d}
  e2e=./cmd/quorate/e2e

  # A check-* suite is a directory, with two exceptions that are selected by name. The tests of the alerts and
  # the protocols in ./proxy need that package's unexported names. A TestCheckLatency test stays beside its
  # subject, whose scenario it shares, and runs in check-latency.
  alerts='^TestCheckAlerts'
  latency='^TestCheckLatency'
  protocols='^TestCheck(HTTP2|H2Spec|GoAccess|AccessLog|RateLimit)'

  # if_short prints its first argument in the short form, and its second in the full form.
  if_short() {
    if [ "$SHORT" ]; then echo "$1"; else echo "$2"; fi
  }

  # isolated runs a command in a new network namespace. Thousands of connections per second would fill the
  # host's connection tracking table, and the kernel would then drop packets.
  isolated() {
    unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
  }

  # gotest runs tests with the binary of `make build`, unless QUORATE_BINARY names another. The variable
  # "through" can name a command that starts them, such as isolated.
  through=
  gotest() {
    $through env QUORATE_BINARY="${QUORATE_BINARY:-$PWD/$PROGRAM}" go run ./test/gotest -vet=off -p 1 "$@"
  }

  # check runs TestCheck tests. A suite calls it once, so that a failure does not hide the tests after it.
  check() {
    gotest -tags check -count=1 -timeout 45m -parallel 4 -v ${SHORT:+-short} "$@"
  }

  # soak runs TestSoak tests.
  soak() {
    gotest -tags soak -count=1 -timeout 90m -v "$@"
  }

  # check_platforms runs tests on Linux, which start the other platforms' binaries through Wine and qemu.
  check_platforms() {
    QUORATE_WINDOWS_BINARY=$PWD/bin/quorate-wine.exe QUORATE_S390X_BINARY=$PWD/bin/quorate-s390x \
      through='.ci/wine env GOOS=linux' check $e2e/platforms "$@"
  }

  # score_events runs the events of the scorecard that its argument selects, or all if it is empty.
  score_events() {
    QUORATE_EVENTS=$1 QUORATE_CANDIDATE=$CANDIDATE QUORATE_RELEASES=$RELEASES QUORATE_AT_ONCE=$AT_ONCE \
      check -timeout 90m $e2e/scorecard ${PUBLISH:+-rewrite}
  }

# The gate runs the short form of each suite, unless not_in_gate gives a reason.
#
# Suites start in this order, and run at the same time while the sum of their cores fits the host. That
# number is the CPU time of the short form divided by its duration, both of which the gate prints. A suite
# that measures time runs alone. With takes_packages, `make check-changed` gives it the changed packages.
suites:
  - name: lint
    description: Run gofmt, go vet, go fix, staticcheck and actionlint
    cores: 2
    run: make lint

  - name: check-interop
    description: Test with real Tomcat, WildFly, httpd, mod_jk, oauth2-proxy, Keycloak and Gitea
    cores: 1
    run: |
      make build
      .ci/install check
      check -timeout 90m -run '^TestCheck' -skip "$protocols|$latency|$alerts" $e2e/interop ./proxy ./proxy/corpus

  - name: check-cluster
    description: Test upgrades, network and disk faults, the history, balancing, memory and allocations
    cores: 1.2
    run: |
      make build
      .ci/install check
      check -p 2 -run '^TestCheck' -skip "$latency" $e2e/{faults,upgrades,history,footprint,load} ./raftnode

  - name: check-sites
    description: Test partitions between two sites with real Tomcat and WildFly, for CUTS (10s,45s,7m) (needs root)
    cores: 0.5
    run: |
      make build
      .ci/install sites
      QUORATE_CUTS=$CUTS check -skip "$latency" $e2e/sites ./test/sitenet

  - name: check-agent
    description: Test the agent with Spring Boot, Quarkus and Express
    cores: 0.7
    run: |
      make build
      .ci/install check
      check -parallel 3 -run '^TestCheck' -skip "$latency" $e2e/agent

  - name: check-grpc
    description: Test gRPC with grpc-java, grpcio and grpcurl, and HTTP/2 to Tomcat and WildFly (needs root)
    cores: 1.2
    run: |
      make build
      .ci/install grpc
      check -parallel 2 $e2e/grpc

  - name: check-bystanders
    description: Test that unusual requests and responses harm no other user, with Tomcat, WildFly and grpc-java
    cores: 0.5
    run: |
      make build
      .ci/install java
      check $e2e/bystanders

  - name: check-console
    description: Test the web console and the affinity cookie in Chromium
    cores: 1
    run: |
      make build
      .ci/install check
      check -run '^TestCheck' $e2e/console

  - name: check-api
    description: Test the OpenAPI description with a validator, schemathesis and a generated Python client (needs root)
    cores: 0.7
    run: |
      make build
      .ci/install api
      check -run '^TestCheck' $e2e/openapi

  - name: check-packaging
    description: Test containers, Debian and RPM packages, systemd units and the dashboard
    cores: 1.3
    run: |
      make build
      .ci/install check
      check -timeout 90m $e2e/packaging

  - name: check-protocols
    description: Test with h2spec, HTTP/2 clients, access log parsers and a million rate-limited clients
    cores: 1
    run: |
      make build
      .ci/install check
      check -run "$protocols" ./proxy

  - name: check-scale
    description: Count the work per worker and per rule in a small and a large cluster (needs root)
    cores: 1.2
    run: through=isolated check $e2e/scale

  - name: check-tomcat
    description: Test registration, sticky sessions and failover with one real Tomcat
    cores: 0.8
    run: |
      make build
      .ci/install java
      check $e2e/tomcat

  - name: smoke
    description: Run jepsen-lite fault injection for about five minutes
    cores: 1.6
    run: |
      make build
      go build -o bin/jepsen-lite ./jepsen-lite
      # An inconclusive run, as on an overloaded host, exits with 2 and is repeated. `go run` would hide that code.
      for attempt in 1 2 3; do
        status=0
        bin/jepsen-lite smoke --program $PROGRAM || status=$?
        [ $status = 2 ] || break
      done
      exit $status

  - name: every-fault
    description: Run jepsen-lite until it has injected each type of fault, and then with the last release
    cores: 1.4
    run: |
      make build
      # The short form injects five of the faults that smoke omits.
      some=swap-sites,restart-in-cut-site,roll,rollout,stop-application
      go run ./jepsen-lite run --features all ${SHORT:+--faults $some --for 3m} --program $PROGRAM
      go run ./jepsen-lite run --old $LAST_RELEASE --faults other-version --for 30s --program $PROGRAM

  - name: soak-faults
    description: Run jepsen-lite fault injection three times for FAULT_TIME (20m)
    cores: 1
    run: |
      make build
      duration=${FAULT_TIME:-$(if_short '20s --faults kill-leader,freeze' 20m)}
      status=0
      for piece in $(if_short 1 '1 2 3'); do
        go run ./jepsen-lite run --for $duration --program $PROGRAM || status=1
      done
      exit $status

  - name: soak-tests
    description: Run the long tests, some of which have limits on real time
    alone: true
    run: |
      make build
      .ci/install check
      # Most long tests repeat a scenario of another suite at a larger size. The short form has two of the others.
      if [ "$SHORT" ]; then
        soak -run '^TestSoak(DeadVoter|RunDetects)' ./jepsen-lite ./jepsen-lite/sim
      else
        soak -run '^TestSoak' $e2e/... ./proxy ./raftnode/... ./jepsen-lite/...
      fi

  - name: soak-race
    description: Run the end-to-end tests with the race detector
    cores: 1.2
    run: make test-e2e RACE=1 ${SHORT:+"PACKAGES=-run TestRollingRestartLoses $e2e/faults"}

  - name: test-docs
    description: Compare the manual with the code, check its links, and follow its tutorials and guides
    cores: 1.2
    run: make test-docs

  - name: self-test
    description: Check that jepsen-lite finds each of its planted bugs
    cores: 1.7
    run: go run ./jepsen-lite self-test ${SHORT:+--bug uncommitted-ack,map-order,lagging-info,two-clusters,post-again}

  - name: cost
    description: Compare the instructions per request with the last release; COST passes flags to cmd/bench
    cores: 1.8
    run: |
      .ci/install cost
      go run ./cmd/bench -cost $LAST_RELEASE ${SHORT:+-short} $COST

  - name: check-alerts
    description: Evaluate the shipped alerts on a table of traffic patterns, in virtual time
    cores: 2
    run: |
      make build
      .ci/install alerts
      check -run "$alerts" ./proxy $e2e/alerts

  - name: check-deployments
    description: Run every combination of deployment method, version and conditions, and 20,000 random companies
    cores: 2
    run: |
      make build
      GOGC=800 check -run '^TestCheck' ./test/deploymatrix ./test/company

  - name: check-386
    description: Run the short tests as 32-bit code, and a cluster of 32-bit and 64-bit replicas (needs an amd64 kernel)
    cores: 2
    run: |
      make build
      GOARCH=386 go test -vet=off -short ${PACKAGES:-$(if_short './fsm ./raftnode ./proxy/wire' ./...)}
      GOARCH=386 go build -o bin/quorate-386 ./cmd/quorate
      QUORATE_386_BINARY=$PWD/bin/quorate-386 check -run '^TestMixedWordSizes' $e2e/platforms

  - name: compile
    description: Run go vet on the code and tests for every platform, or for those in TARGETS
    cores: 2
    run: |
      for target in ${TARGETS:-$(if_short 'windows/amd64 darwin/arm64' "$ALL_PLATFORMS")}; do
        case $target in
          linux/*) tags=e2e,check,soak,pages ;;
          *) tags=e2e ;;
        esac
        # go vet needs only the types of the packages that it compiles, so they are not optimized.
        GOOS=${target%/*} GOARCH=${target#*/} go vet -gcflags='all=-N -l -dwarf=false' -tags $tags ./...
      done

  - name: fuzz
    description: Run each fuzz target for FUZZTIME (10s); PACKAGES selects directories
    cores: 2
    takes_packages: true
    run: nice -n 19 .ci/fuzz ${FUZZTIME:-$(if_short 2s 10s)} ${PACKAGES:-${SHORT:+mcmp proxy/http1}}

  - name: soak-sim
    description: Run the simulator with SEEDS (2000) random seeds
    cores: 2
    run: go run ./jepsen-lite sim --seeds ${SEEDS:-$(if_short 10 2000)}

  - name: soak-random
    description: Run the short tests three times with random seeds
    cores: 2
    run: RAPID_SEED=0 go test -vet=off -short $(if_short '-count=1 ./fsm ./mcmp ./proxy/route' '-count=3 ./...')

  - name: test-race
    description: Run the tests of all concurrent packages, or of PACKAGES, with the race detector
    cores: 2
    takes_packages: true
    run: |
      if [ "$PACKAGES" ]; then
        make test RACE=1
      elif [ "$SHORT" ]; then
        components='./proxy ./proxy/wire ./proxy/http2 ./proxy/pool ./proxy/health ./raftnode ./mcmp ./gossip ./admin'
        make test RACE=1 PACKAGES="-short $components ./cmd/quorate/app/server"
      else
        # fsm and config start no goroutines, and repocheck and suites mostly read files.
        concurrent=$(go list ./... | grep -vE '/(fsm|config|repocheck|suites)(/|$)' | tr '\n' ' ')
        make test RACE=1 PACKAGES="$concurrent"
        make test-e2e RACE=1 PACKAGES=./cmd/quorate/app/tls/autotls
      fi

  - name: test
    description: Run the package tests and the main end-to-end tests
    cores: 1.8
    run: make test

  - name: test-e2e
    description: Run the other end-to-end tests and those of the development tools
    cores: 1.8
    run: make test-e2e

  - name: check-zones
    description: Test locality and site maintenance, and compare partitions of CUTS (10s,7m) with httpd (needs root)
    cores: 0.5
    run: |
      make build
      .ci/install zones
      QUORATE_CUTS=$CUTS check -parallel 2 $e2e/zones

  - name: check-acme
    description: Renew 60-second certificates for ten minutes while leaders are killed
    cores: 0.3
    run: |
      make build
      check -run '^TestCheck' $e2e/acme

  - name: check-dns-01
    description: Obtain wildcard certificates with Pebble and BIND, by both providers and under faults (needs root)
    cores: 0.5
    run: |
      make build
      .ci/install dns
      go mod download
      through=isolated check $e2e/dns01

  - name: check-latency
    description: Test limits on real time, such as those for failovers and for the delay that others cause (needs root)
    alone: true
    run: |
      make build
      .ci/install check
      check -run "$latency" $e2e $e2e/{load,faults,floatingips,agent,footprint,interop,sites} \
        ./proxy ./proxy/wire ./raftnode

  - name: check-floating-ips
    description: Compare floating IPs with keepalived under faults, RUNS (2) times (needs root)
    alone: true
    run: |
      make build
      .ci/install front-ends
      QUORATE_RUNS=$RUNS check -parallel 8 -run '^TestCheck' -skip "$latency" $e2e/floatingips

  - name: scorecard
    description: Compare ordinary events with the last two releases and HAProxy; EVENTS='dns' selects some (needs root)
    alone: true
    run: |
      make build
      .ci/install scorecard
      score_events "$EVENTS"

  - name: check-shared-faults
    description: Run the scorecard's DNS, database, storage and link failures; FAULTS='dns' selects some (needs root)
    alone: true
    not_in_gate: is a part of the scorecard
    run: |
      make build
      .ci/install scorecard
      shared='^(dns|database|threads|storage|link)- ^one-(killed|failing|paused) new-address'
      score_events "${EVENTS:-${FAULTS:-$shared}}"

  - name: check-growth
    description: Measure the commands, API routes and console pages in a usual cluster and in larger ones
    alone: true
    not_in_gate: is a benchmark
    run: |
      make build
      check $e2e/growth

  - name: check-older-servers
    description: Test with Tomcat 6 to 8.5, JBoss AS 7, WildFly 8 and 10 (needs micromamba)
    alone: true
    not_in_gate: needs JDKs from conda-forge
    run: |
      make build
      .ci/install older-servers
      check -parallel 2 $e2e/olderservers

  - name: check-kubernetes
    description: Test the Helm chart on a disposable Kubernetes node (needs root and micromamba)
    alone: true
    not_in_gate: needs Kubernetes
    run: |
      make build
      .ci/install java
      .ci/install kubernetes
      $e2e/agent/testdata/shop-root.sh bin/shop-root
      SHOP_ROOT=$PWD/bin/shop-root check -exec "$PWD/deploy/helmtest/node.sh run" ./deploy/helmtest

  - name: check-windows
    description: Run the short tests, a cluster and the service under Wine
    alone: true
    not_in_gate: needs Wine
    run: |
      make build
      .ci/install emulators
      .ci/wine go build -o bin/quorate-wine.exe ./cmd/quorate
      .ci/wine go test -short ${PACKAGES:-./...}
      .ci/wine go test -run '^TestFileCompaction' ./raftnode/internal/logstore
      check_platforms -run '^TestWindows'

  - name: check-mixed-platforms
    description: Test one cluster of Linux, Windows under Wine and s390x under qemu
    alone: true
    not_in_gate: needs Wine and qemu
    run: |
      make build
      .ci/install emulators
      .ci/wine go build -o bin/quorate-wine.exe ./cmd/quorate
      GOARCH=s390x go build -o bin/quorate-s390x ./cmd/quorate
      check_platforms -run '^TestMixedPlatforms'

# A change needs the suites of every entry that matches one of its files. A path matches a file, or
# everything in a directory. * matches a part of a name, and a leading **/ any number of directories.
# The gate runs every suite, so an entry names only those that are likely to find a mistake in its files.
# A test fails for a package that matches no entry other than "Go code".
changes:
  - subject: Go code
    paths: ['**/*.go', '**/testdata']
    suites: [lint, test]
  - subject: The manual
    paths: [docs, '*.md', .ci/docs, .ci/zensical.toml]
    suites: [test-docs]
  - subject: Guides whose examples run with real servers
    paths: [docs/getting-started-tomcat.md, docs/nginx.md, docs/static-files.md, docs/authentication.md, docs/recipes.md, docs/tcp.md]
    suites: [check-interop]
  - {subject: The script for dns-01, paths: [docs/acme.md], suites: [check-dns-01]}
  - subject: The page that leads to production
    paths: [docs/production.md]
    suites: [check-packaging]
  - subject: Dependencies
    paths: [go.mod, go.sum]
    suites: [lint, test, test-e2e, check-cluster, check-packaging, compile, cost, smoke]
  - subject: The build and its checks
    paths: [Makefile, .ci, .github, .golangci.yml, .gitignore, .git-blame-ignore-revs]
    suites: [lint, test]

  # The product.

  - subject: MCMP
    paths: [mcmp, internal/resyncfile]
    suites: [test-e2e, check-tomcat, check-interop, check-older-servers]
  - subject: Registration, health checks, routing or name resolution
    paths:
      - mcmp
      - fsm
      - proxy/attempt*
      - proxy/dispatch*
      - proxy/outage_wait*
      - proxy/rou*.go
      - proxy/vanished*
      - proxy/*worker*
      - proxy/health
      - proxy/route
      - proxy/internal/apphealth
      - proxy/internal/outlier
      - cmd/quorate/app/deadworkers
      - cmd/quorate/app/sessionapps
      - internal/appid
      - internal/connectivity
      - internal/dnscache
      - internal/worker/eligibility
      - internal/management
      - internal/worker/restartgate
    suites: [test-e2e, smoke]
  - subject: Health checks or AJP
    paths: [proxy/health, proxy/internal/apphealth, proxy/ajp]
    suites: [check-interop, check-older-servers]
  - subject: Behavior without a quorum, worker expiry or resynchronization
    paths: [mcmp, raftnode, cmd/quorate/app/deadworkers, internal/localstate, internal/resyncfile]
    suites: [check-sites]
  - subject: Replication, membership, startup or shutdown
    paths: [fsm, raftnode, gossip, 'proxy/shutdown*', cmd/quorate/*.go, cmd/quorate/app/server, cmd/quorate/app/wiring, internal/localstate]
    suites: [test-e2e, smoke, check-cluster, self-test, soak-sim]
  - subject: Startup, shutdown or blocked disks
    paths:
      - cmd/quorate/*.go
      - cmd/quorate/app/cli/serve*
      - cmd/quorate/app/server
      - cmd/quorate/app/handover
      - cmd/quorate/app/hostenv
      - cmd/quorate/app/logging
      - internal/logwriter
      - internal/panics
    suites: [test-e2e, check-packaging]
  - subject: Elections or replication latency
    paths: [raftnode/*.go, raftnode/internal/rafttransport]
    suites: [check-latency]
  - subject: Cluster membership
    paths: [gossip, raftnode/internal/membership]
    suites: [check-kubernetes]
  - subject: Zones
    paths: [internal/zones, '**/*zone*.go', docs/data-centers.md]
    suites: [check-zones]

  - subject: The data path
    paths: [proxy, internal/bytesconv, internal/counters, internal/pace, internal/requestlog, internal/tracing]
    suites: [test-e2e, cost]
  - subject: Balancing, or the memory of connections
    paths: [proxy/route, proxy/pool, proxy/wire, proxy/budget, 'proxy/client_conn*', 'proxy/memory_release*', 'proxy/parked_request*']
    suites: [check-cluster]
  - subject: The isolation of slow clients and faulty workers
    paths: [proxy/pool, proxy/wire, proxy/http2, proxy/budget, 'proxy/body_*', 'proxy/tls_*', 'proxy/waiting_*', internal/pace]
    suites: [check-latency]
  - subject: Worker connections, message framing or retries
    paths: [proxy/*.go, proxy/wire, proxy/pool, proxy/http1, proxy/http2, proxy/ajp, proxy/budget, proxy/internal/h2pool, proxy/internal/tunnel, internal/keepalive]
    suites: [check-bystanders]
  - subject: What workers receive
    paths:
      - proxy/*auth*.go
      - proxy/*_transport*
      - proxy/ajp_*
      - proxy/headers*
      - proxy/request.go
      - proxy/rule_*
      - proxy/tracing*
      - proxy/worker_tls*
      - proxy/forwarded
      - proxy/rewrite
      - proxy/corpus
      - proxy/internal/auth
      - internal/clientca
      - internal/tracing
      - internal/workertoken
    suites: [check-interop]
  - subject: The response cache, static files or TCP listeners
    paths: [proxy/internal/cache, 'proxy/cach*', 'proxy/file*', 'proxy/tcp*']
    suites: [check-interop]
  - subject: HTTP/2, the access log or rate limits
    paths: ['proxy/h2*', 'proxy/client_limits*', proxy/record.go, proxy/http2, proxy/accesslog, proxy/internal/ratelimit, proxy/internal/windowbudget, internal/logformat]
    suites: [check-protocols]
  - subject: gRPC, or HTTP/2 to workers
    paths: ['proxy/grpc*', 'proxy/h2*', 'proxy/http2*', 'proxy/trailers*', proxy/internal/h2pool, internal/grpcwire]
    suites: [check-grpc, check-bystanders]
  - subject: Concurrency limits
    paths: [internal/overload, 'proxy/queue*', 'proxy/admission*']
    suites: [check-latency, check-deployments]
  - subject: Request outcomes, the problems of applications or the alerts
    paths:
      - deploy/monitoring/alerts*
      - proxy/alerts*
      - proxy/outcome*
      - proxy/tally
      - admin/control/status/clusterstatus
      - admin/control/status/statusmetrics
      - internal/worker/errorrate
      - internal/worker/failure
      - internal/worker/failuresource
      - internal/worker/outcome
      - internal/problem
    suites: [check-alerts, every-fault]
  - subject: Request outcomes
    paths: [internal/worker/errorrate, internal/worker/failure, internal/worker/failuresource, internal/worker/outcome]
    suites: [check-interop]
  - subject: Rollouts, rolls, drains, holds, restores or sticky sessions
    paths:
      - fsm
      - proxy/route
      - cmd/quorate/app/cli/restore*
      - cmd/quorate/app/cli/deploy
      - admin/control/*.go
      - admin/control/rollout
      - admin/control/whatif
      - internal/drainclient
      - internal/sessioncount
    suites: [test-e2e, check-deployments]
  - subject: Rollouts or workers roll
    paths: [admin/control/rollout, cmd/quorate/app/cli/deploy, deploy/ansible]
    suites: [check-interop, check-agent]
  - subject: Code that visits every worker or rule
    paths: [fsm, mcmp/*.go, proxy/route, admin, admin/control/status/clusterstatus, admin/control/status/clustertraffic, admin/control/status/stateview, admin/control/status/statusmetrics]
    suites: [check-scale]

  - subject: The agent
    paths: [cmd/quorate/app/agent, 'cmd/quorate/app/cli/agent*', mcmp/client, deploy/agent, internal/childproc, internal/procstat]
    suites: [test-e2e, check-agent, check-packaging, check-kubernetes]
  - subject: The web console or the admin API
    paths: [admin, internal/endpoint, internal/managerview, internal/webstyle]
    suites: [test, test-e2e, check-console, check-api]
  - subject: The affinity cookie
    paths: ['proxy/route/affinity_*', proxy/own_cookies.go]
    suites: [check-console]
  - {subject: The CORS recipe, paths: [docs/rules.md], suites: [check-console]}
  - subject: quorate migrate
    paths: [config/migrate, 'cmd/quorate/app/cli/migrate*']
    suites: [test, check-interop]
  - subject: ACME
    paths: [cmd/quorate/app/tls/autotls, cmd/quorate/app/tls/dns01]
    suites: [test-e2e, check-acme, check-dns-01]
  - subject: Floating IP addresses
    paths: [cmd/quorate/app/floatingip, 'cmd/quorate/app/cli/floating*', deploy/floating-ips.conf, docs/floating-ips.md]
    suites: [check-floating-ips]
  - subject: The history
    paths: [admin/control/history, admin/control/status/clustertraffic]
    suites: [test, test-e2e, check-cluster]
  - subject: Settings, commands or listeners' certificates
    paths:
      - config
      - internal/ruletext
      - cmd/quorate/app/cli
      - cmd/quorate/app/compare
      - cmd/quorate/app/doctor
      - cmd/quorate/app/filewatch
      - cmd/quorate/app/tls/listenertls
      - cmd/quorate/app/localconfig
      - admin/control/sharedsettings
      - admin/control/status/statusline
      - cmd/quorate/app/tls/tlstickets
      - internal/acmerecord
      - internal/allowdir
      - internal/certfile
      - internal/hostport
      - internal/linediff
      - internal/loopdetect
      - internal/maputil
      - internal/profiling
      - internal/textfile
      - internal/textfmt
      - internal/tlspolicy
    suites: [test, test-e2e]
  - subject: Packages or images
    paths: [deploy, Dockerfile, .dockerignore, docker-compose.yml, .goreleaser.yaml, .ci/release, .ci/notices, LICENSE, cmd/quorate/cpu.pgo]
    suites: [test, check-packaging]
  - subject: Metrics
    paths: ['**/metrics.go', admin/control/status/statusmetrics]
    suites: [check-packaging]
  - subject: The Helm chart
    paths: [deploy/helm, deploy/helmtest]
    suites: [check-kubernetes]

  # Kinds of code that many packages contain.

  - subject: Goroutines or shared data
    paths: [mcmp, proxy, raftnode, gossip, admin/*.go, admin/control/*.go, admin/control/query, cmd/quorate/app/server, cmd/quorate/app/tls/autotls, internal/syncutil]
    suites: [test-race]
  - subject: A parser
    paths: [mcmp, proxy/http1, proxy/http2, proxy/ajp, proxy/wire, config, internal/ruletext, internal/grpcwire, raftnode/archive]
    suites: [fuzz]
  - subject: Platform-specific code, files or sockets
    paths:
      - '**/*_linux.go'
      - '**/*_unix.go'
      - '**/*_windows.go'
      - '**/*_freebsd.go'
      - '**/*_other.go'
      - '**/*.s'
      - proxy/wire
      - internal/fsutil
      - internal/oserr
      - cmd/quorate/e2e/platforms
      - .ci/wine
    suites: [compile, check-386, check-windows, check-mixed-platforms]

  # The tests and their tools.

  - subject: jepsen-lite
    paths: [jepsen-lite, internal/planted]
    suites: [test-e2e, smoke, every-fault, self-test, soak-sim]
  - subject: The benchmarks
    paths: [cmd/bench]
    suites: [test-e2e, cost]
  - subject: The end-to-end tests and the development tools
    paths: [cmd/quorate/e2e/*.go, cmd/quorate/e2e/testdata, cmd/quorate/app/localcluster, test]
    suites: [test-e2e]
  - subject: The long tests
    paths: ['**/*soak*_test.go']
    suites: [soak-tests]
  - subject: The test servers
    paths: [test/appserver, test/buildcache, test/javatest, test/releasetest]
    suites: [check-tomcat, check-interop]
  - subject: The test networks
    paths: [test/sitenet, test/sitetest]
    suites: [check-sites, check-zones]
  - {subject: Its tests, paths: ['proxy/check_*', proxy/queue_check_test.go, proxy/testdata], suites: [check-interop, check-protocols]}
  - {subject: Its tests, paths: ['**/latency_check_test.go', cmd/quorate/e2e/interop/alarms_test.go, cmd/quorate/e2e/interop/tomcat_outlier_test.go], suites: [check-latency]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/acme, test/acmecluster], suites: [test-e2e, check-acme]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/agent], suites: [test-e2e, check-agent]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/alerts, test/promtest], suites: [check-alerts]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/bystanders, test/bystander], suites: [check-bystanders]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/console], suites: [check-console]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/dns01, test/acmecluster], suites: [check-dns-01]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/faults, cmd/quorate/e2e/load], suites: [test-e2e, check-cluster, check-latency]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/floatingips], suites: [check-floating-ips, check-latency]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/footprint, cmd/quorate/e2e/history], suites: [test-e2e, check-cluster]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/grpc], suites: [check-grpc]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/interop], suites: [check-interop]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/olderservers], suites: [check-older-servers]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/growth], suites: [check-growth]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/openapi], suites: [check-api]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/packaging, test/promtest], suites: [check-packaging]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/scale], suites: [check-scale]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/scorecard, test/scoring], suites: [scorecard]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/sites], suites: [check-sites, check-latency]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/storeddata], suites: [test-e2e]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/tomcat], suites: [check-tomcat]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/upgrades], suites: [check-cluster]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/zones], suites: [check-zones]}
  - {subject: Its tests, paths: [test/company, test/deploymatrix], suites: [check-deployments]}
