name: ci
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "0 3 * * 1" # weekly
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # .ci/changed needs the base commit
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          check-latest: true # the newest patch release of it
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13" # for Label Studio; the next one becomes python3
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/cache@v4 # the pinned linter and Python tools, installed once
        with:
          path: ~/.cache/hone-ci
          key: hone-ci-${{ runner.os }}-${{ hashFiles('.ci/**', '.python-version', 'go.mod', 'python/requirements-*.txt', 'bench/**/requirements.txt', 'server/web/browser/package-lock.json') }}
      - name: Draw a new seed for the property tests
        if: github.event_name == 'schedule'
        run: echo "RAPID_SEED=$((SRANDOM + 1))" >>"$GITHUB_ENV"
      - run: bash .ci/run ${{ github.event_name != 'pull_request' && 'all' || '' }}
        env:
          HONE_BASE: ${{ github.event.pull_request.base.sha }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: .ci/logs
          include-hidden-files: true

  fuzz:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          check-latest: true
      - run: bash .ci/fuzz 60s
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failing-inputs
          path: "**/testdata/fuzz"
