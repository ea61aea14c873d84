# Publishes a release and a container image for every tag such as v1.2.3. The signatures are keyless:
# Sigstore records that this workflow made them. docs/install.md explains how to verify them.
# The jobs use the latest patch release of Go, because the minimum version in go.mod lacks security fixes.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    name: Full CI
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run

  files:
    name: Archives and packages
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 120
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release does not trust a cache that other workflows can write
      - uses: sigstore/cosign-installer@v4.0.0
      - run: make release VERSION="$GITHUB_REF_NAME"
      - name: Sign the checksums, which cover every file
        run: cosign sign-blob --yes --bundle dist/SHA256SUMS.sigstore.json dist/SHA256SUMS
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --prerelease="$PRERELEASE" --notes-file docs/changelog.md dist/*

  image:
    name: Container image
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 120
    permissions:
      contents: read
      packages: write
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: docker/setup-buildx-action@v4
      - uses: sigstore/cosign-installer@v4.0.0
      - uses: docker/login-action@v4
        with:
          registry: ${{ vars.IMAGE_REGISTRY }}
          username: ${{ vars.IMAGE_USER || github.actor }}
          password: ${{ secrets.IMAGE_PASSWORD || github.token }}
      - id: build
        uses: docker/build-push-action@v7
        with:
          context: .
          platforms: linux/amd64,linux/arm64,linux/ppc64le,linux/s390x
          build-args: VERSION=${{ github.ref_name }}
          tags: ${{ vars.IMAGE_REGISTRY }}/${{ github.repository }}:${{ github.ref_name }}
          provenance: mode=max
          sbom: true
          push: true
      - name: Sign the image
        env:
          IMAGE: ${{ vars.IMAGE_REGISTRY }}/${{ github.repository }}@${{ steps.build.outputs.digest }}
        run: cosign sign --yes --recursive "$IMAGE"
