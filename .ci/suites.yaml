# The test suites, and the changes that need them. `make gate`, `make check-changed` and `make suites` read
# this file.

# Each suite is a make target. The gate runs its short form, unless not_in_gate gives a reason.
#
# Suites start in this order, and run at the same time while the sum of their cores fits the host. That
# number is the CPU time of the short form divided by its duration, both of which the gate prints. A suite
# that measures time runs alone. With takes_packages, `make check-changed` gives it the changed packages.
suites:
  - {name: lint, cores: 2}
  - {name: check-interop, cores: 1}
  - {name: check-cluster, cores: 1.2}
  - {name: check-sites, cores: 0.5}
  - {name: check-agent, cores: 0.7}
  - {name: check-grpc, cores: 1.2}
  - {name: check-bystanders, cores: 0.5}
  - {name: check-console, cores: 1}
  - {name: check-api, cores: 0.7}
  - {name: check-packaging, cores: 1.3}
  - {name: check-protocols, cores: 1}
  - {name: check-scale, cores: 1.2}
  - {name: check-tomcat, cores: 0.8}
  - {name: smoke, cores: 1.6}
  - {name: every-fault, cores: 1.4}
  - {name: soak-faults, cores: 1}
  - {name: soak-tests, cores: 1}
  - {name: soak-race, cores: 1.2}
  - {name: test-docs, cores: 1.2}
  - {name: self-test, cores: 1.7}
  - {name: cost, cores: 1.8}
  - {name: check-alerts, cores: 2}
  - {name: check-deployments, cores: 2}
  - {name: check-386, cores: 2}
  - {name: compile, cores: 2}
  - {name: fuzz, cores: 2, takes_packages: true}
  - {name: soak-sim, cores: 2}
  - {name: soak-random, cores: 2}
  - {name: test-race, cores: 2, takes_packages: true}
  - {name: test, cores: 1.8}
  - {name: test-e2e, cores: 1.8}
  - {name: check-zones, cores: 0.5}
  - {name: check-acme, cores: 0.3}
  - {name: check-dns-01, cores: 0.5}
  - {name: check-latency, alone: true}
  - {name: check-floating-ips, alone: true}
  - {name: scorecard, alone: true}

  - {name: check-shared-faults, alone: true, not_in_gate: is a part of the scorecard}
  - {name: check-growth, alone: true, not_in_gate: is a benchmark}
  - {name: check-older-servers, alone: true, not_in_gate: needs JDKs from conda-forge}
  - {name: check-kubernetes, alone: true, not_in_gate: needs Kubernetes}
  - {name: check-windows, alone: true, not_in_gate: needs Wine}
  - {name: check-mixed-platforms, alone: true, not_in_gate: needs Wine and qemu}

# A change needs the suites of every entry that matches one of its files. A path matches a file, or
# everything in a directory. * matches a part of a name, and a leading **/ any number of directories.
# A test fails for a package that matches no entry other than "Go code".
changes:
  - subject: Go code
    paths: ['**/*.go', '**/testdata']
    suites: [lint, test]
  - subject: The manual
    paths: [docs, '*.md']
    suites: [test-docs]
  - subject: Guides that real servers follow
    paths: [docs/sites.md, docs/getting-started-tomcat.md, docs/nginx.md, docs/static-files.md, docs/authentication.md, docs/recipes.md, docs/tcp.md]
    suites: [check-interop]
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
      - proxy/*.go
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
    suites: [test-e2e, smoke, scorecard]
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
    suites: [test-e2e, scorecard, check-packaging]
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
    suites: [test-e2e, cost, check-cluster, check-latency]
  - subject: Worker connections, message framing or retries
    paths: [proxy/*.go, proxy/wire, proxy/pool, proxy/http1, proxy/http2, proxy/ajp, proxy/budget, proxy/internal/h2pool, proxy/internal/tunnel, internal/keepalive]
    suites: [check-bystanders]
  - subject: What workers receive
    paths:
      - proxy/*.go
      - proxy/forwarded
      - proxy/rewrite
      - proxy/corpus
      - proxy/internal/auth
      - internal/clientca
      - internal/tracing
      - internal/workertoken
    suites: [check-interop]
  - subject: The response cache
    paths: [proxy/internal/cache]
    suites: [check-interop]
  - subject: HTTP/2, the access log or rate limits
    paths: [proxy/*.go, proxy/http2, proxy/accesslog, proxy/internal/ratelimit, proxy/internal/windowbudget, internal/logformat]
    suites: [check-protocols]
  - subject: gRPC, or HTTP/2 to workers
    paths: [proxy/*.go, proxy/http2, proxy/internal/h2pool, internal/grpcwire]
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
  - {subject: Its tests, paths: [cmd/quorate/e2e/acme], suites: [test-e2e, check-acme, check-dns-01]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/agent], suites: [test-e2e, check-agent]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/bystanders, test/bystander], suites: [check-bystanders]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/console], suites: [check-console]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/faults, cmd/quorate/e2e/load], suites: [test-e2e, check-cluster, check-latency]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/floatingips], suites: [check-floating-ips, check-latency]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/footprint, cmd/quorate/e2e/history], suites: [test-e2e, check-cluster]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/grpc], suites: [check-grpc]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/interop], suites: [check-tomcat, check-interop]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/olderservers], suites: [check-older-servers]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/growth], suites: [check-growth]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/openapi], suites: [check-api]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/packaging], suites: [check-packaging, check-alerts]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/scale], suites: [check-scale]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/scorecard, test/scoring], suites: [scorecard]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/sites], suites: [check-sites]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/storeddata], suites: [test-e2e]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/upgrades], suites: [check-cluster]}
  - {subject: Its tests, paths: [cmd/quorate/e2e/zones], suites: [check-zones]}
  - {subject: Its tests, paths: [test/company, test/deploymatrix], suites: [check-deployments]}
