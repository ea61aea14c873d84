# The slow suites. A hosted runner ends a job after six hours, so each step of `make check` and
# `make soak` is a job, and the jobs run in parallel.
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
          - check STEPS=compile
          - check STEPS=check-386
          - check STEPS=smoke
          - check STEPS=fuzz
          - check STEPS=check-interop
          - check STEPS=check-sites
          - check STEPS=check-zones
          - check STEPS=scorecard
          - check STEPS=check-agent
          - check STEPS=check-console
          - check STEPS=check-api
          - check STEPS=check-protocols
          - check STEPS=check-grpc
          - check STEPS=check-bystanders
          - check STEPS=check-packaging
          - check STEPS=check-cluster
          - check STEPS=check-latency
          - check STEPS=check-deployments
          - test-race
          - self-test
          - soak STEPS=soak-faults
          - soak STEPS=soak-sim
          - soak STEPS=soak-race
          - soak STEPS=soak-random
          - soak STEPS=soak-tests
          - soak STEPS=check-scale
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          check-latest: true
      - run: sudo --preserve-env env "PATH=$PATH" make ${{ matrix.suite }}
