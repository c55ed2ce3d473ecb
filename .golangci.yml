# Run ".ci/with golangci-lint .ci/lint", which excludes the files of release 0.1.
version: "2"

run:
  relative-path-mode: gitroot
  build-tags: [nightly]
  allow-parallel-runners: true

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: standard
  disable:
    - govet # .ci/run runs go vet on all files, including the older ones
  settings:
    staticcheck:
      # Staticcheck's own defaults. The QF checks are refactorings for editors.
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    presets: [std-error-handling]
    rules:
      - linters: [errcheck] # these statements have no way to receive a result
        source: '^\s*(go|defer) '
      - linters: [staticcheck] # backups use X25519 keys, which every version of age can decrypt
        text: 'SA1019: filippo.io/age.\w+X25519'
    # .ci/lint appends the paths in .ci/old-files.txt, so keep this key last.
    paths:
