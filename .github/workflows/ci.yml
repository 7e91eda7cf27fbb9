name: ci
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          check-latest: true # the newest patch release of it
      - uses: actions/setup-python@v5
        with:
          python-version: "3.10" # the oldest that the package promises
      - uses: actions/cache@v4 # the pinned linter and Python tools, installed once
        with:
          path: ~/.cache/hone-ci
          key: hone-ci-${{ runner.os }}-${{ hashFiles('.ci/lint', 'go.mod', 'python/requirements-dev.txt', 'bench/**/requirements.txt', 'server/web/browser/package-lock.json') }}
      - run: bash .ci/run
