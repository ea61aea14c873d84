# The slow suites. A hosted runner ends a job after six hours, so each step of `make soak` is a job.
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
          - check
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
