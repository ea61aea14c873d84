# Publishes the manual with GitHub Pages. Enable Pages with the source "GitHub Actions" first.
name: Manual

on:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: .ci/docs bin/manual
      - uses: actions/upload-pages-artifact@v4
        with:
          path: bin/manual
      - id: deployment
        uses: actions/deploy-pages@v4
