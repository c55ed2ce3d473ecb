# The same file is .github/workflows/ci.yml, where GitHub looks for it; a test compares the two.
# Every line behind "run:" can be typed at home.
name: CI
on:
  push:
  pull_request:
  schedule:
    - cron: "17 3 * * *" # fresh seeds, every night
permissions:
  contents: read
jobs:
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # .ci/promises builds the released commit
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: .ci/run
  plain: # as on a first day: only Go, nothing compiled before, another system
    strategy:
      matrix:
        os: [ubuntu-24.04-arm, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache: false
      - run: go test ./...
      - run: go run ./cmd/parley demo
