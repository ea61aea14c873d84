name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  quick:
    name: Lint and short tests
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          check-latest: true
      - run: make lint compile test-short
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./...

  full:
    name: Full CI
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          check-latest: true
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
