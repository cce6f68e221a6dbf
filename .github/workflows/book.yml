# Publishes the manual on GitHub Pages. In the repository's settings, choose "GitHub Actions" as the source of Pages.
# This file was checked with actionlint, but never run.
name: book

on:
  workflow_dispatch:
  push:
    branches: [main]
    paths: [docs/**, scripts/book/**, .github/workflows/book.yml]

permissions:
  contents: read

concurrency: book

jobs:
  build:
    runs-on: ubuntu-24.04
    env:
      IDGEN_BOOK_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      # The page for a wrong address needs the path under which the book is served.
      MDBOOK_OUTPUT__HTML__SITE_URL: /${{ github.event.repository.name }}/
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with: { micromamba-binary-path: /usr/local/bin/micromamba }
      - run: |
          micromamba create -q -y -p "$RUNNER_TEMP/tools" -c conda-forge --file scripts/book/tools.txt
          "$RUNNER_TEMP/tools/bin/mdbook" build docs
      - uses: actions/upload-pages-artifact@v4
        with: { path: target/book }

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
