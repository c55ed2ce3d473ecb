# The same file is .github/workflows/ci.yml, where GitHub looks for it; a test compares the two.
# Every check can also be run locally.
name: CI
on:
  push:
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch: # the nightly parts, on request
permissions:
  contents: read
jobs:
  # Runners are named by version, because a new Ubuntu renames packages that .ci/with installs.
  list:
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.list.outputs.steps }}
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache: false # this job ends first, and would save an empty cache for the others
      - id: list
        shell: bash # with pipefail
        run: |
          steps=$(.ci/run --list | jq -Rnc '[inputs]')
          parts=$(.ci/nightly --list | jq -Rnc '[inputs]')
          printf 'steps=%s\nparts=%s\n' "$steps" "$parts" >>"$GITHUB_OUTPUT"
  run:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the released commits
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache: false # each step compiles other things, so each has a cache of its own
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/cache@v4
        with:
          key: ${{ matrix.step }}-${{ hashFiles('**/go.mod', 'internal/testing/proctest/releases.txt') }}
          path: |
            ~/go/pkg/mod
            ~/.cache/go-build
            ~/.cache/parley-releases
            ~/.cache/golangci-lint
      - run: .ci/run ${{ matrix.step }}
  release:
    if: github.event_name == 'push' && startsWith(github.ref, 'refs/tags/v')
    needs: [run, plain]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # Go takes the version from the tag
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache: false
      - run: go test ./realnet ./realnet/wire -run 'TestEveryCommand$|TestFieldNumbersStay' -rewrite
      - run: git diff --exit-code # the release must have recorded all its commands and fields
      - run: go run -C tools ./package
      - run: .ci/publish "$GITHUB_REF_NAME" dist
        env:
          GH_TOKEN: ${{ github.token }}
  # Optional: publishes the playground at the root of GitHub Pages and the manual under docs/. See docs/internals/checks.md.
  playground:
    if: vars.PUBLISH_PLAYGROUND == 'true' && !contains(github.ref_name, '-')
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - run: make docs
      - run: |
          gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern 'parley-play_*_web.tar.gz'
          mkdir site
          tar -xzf parley-play_*_web.tar.gz -C site --strip-components=1
          mv dist/docs site/docs
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-pages-artifact@v3
        with:
          path: site
      - id: deploy
        uses: actions/deploy-pages@v4
  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: .ci/nightly ${{ matrix.part }}
  plain: # like a new contributor: only Go, empty caches, other platforms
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
      - run: CI=false go test ./... # skips tests whose prerequisites, such as /proc, are missing
      - run: go run ./cmd/parley demo
