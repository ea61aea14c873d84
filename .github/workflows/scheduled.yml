# The full form of each suite of the gate that .ci/run does not include. A hosted runner ends a job after
# six hours, so each suite is a job, and the jobs run in parallel.
name: Slow suites

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suite:
    name: make ${{ matrix.suite }}
    runs-on: ubuntu-latest
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        suite:
          - check-386
          - check-acme
          - check-agent
          - check-alerts
          - check-api
          - check-bystanders
          - check-cluster
          - check-console
          - check-deployments
          - check-dns-01
          - check-floating-ips
          - check-grpc
          - check-interop
          - check-latency
          - check-packaging
          - check-protocols
          - check-scale
          - check-sites
          - check-zones
          - compile
          - cost
          - every-fault
          - fuzz
          - scorecard
          - self-test
          - soak-faults
          - soak-race
          - soak-random
          - soak-sim
          - soak-tests
          - test-docs
          - test-race
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: sudo --preserve-env env "PATH=$PATH" make check STEPS=${{ matrix.suite }}
