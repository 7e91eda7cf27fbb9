# Configuration of golangci-lint v2; .ci/lint installs the pinned version. Only the linters listed here are enabled.
# Import and purity rules are in imports_test.go and purity_test.go, so that `go test` alone enforces them.
version: "2"

run:
  timeout: 0s # none: CI runs the linter at the lowest priority, beside the tests
  allow-serial-runners: true # concurrent runs wait for each other
  relative-path-mode: gomod

linters:
  default: none
  enable:
    - bodyclose    # an unclosed HTTP body leaks its connection
    - errcheck     # an ignored write error loses data (I1); `_ =` marks a deliberate one
    - errorlint    # errors are compared with errors.Is and AsType, and wrapped with %w
    - exhaustive   # every switch handles a new command, event or kind
    - govet
    - ineffassign
    - misspell     # comments are documentation
    - nilerr       # "if err != nil { return nil }" hides a failure (I1)
    - revive       # only the rules below
    - sloglint     # log attributes have constant keys, so that logs can be searched
    - staticcheck
    - unconvert
    - unused
  # Disabled:
  #   contextcheck  in-flight work has its own context by design, because draining must not cancel it
  #   funlen, gocyclo, gocognit, lll, mnd   matters of style; sizes_test.go limits functions
  #   gosec         flags every file mode and conversion; fuzzed decoders bound the input
  #   wrapcheck     `op: ...: %w` belongs where an operation has a name, not at every return
  #   testpackage   some tests compare an unexported function with a reference implementation
  #   paralleltest  packages already run in parallel

  settings:
    errcheck:
      exclude-functions:
        # Terminal and log output.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # Closing readers and connections. Close of a file is not exempt unless it is deferred: see the rules below.
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*database/sql.Rows).Close
        # Never fails, or reports its error at Flush.
        - crypto/rand.Read
        - (*bufio.Writer).Write
        - (*bufio.Writer).WriteByte
        - (*bufio.Writer).WriteString

    exhaustive:
      default-signifies-exhaustive: true
      # Switches on other modules' enums handle the values that Hone supports, and reject the rest.
      ignore-types: ^github\.com/

    govet:
      enable-all: true
      disable:
        - fieldalignment # fields are ordered for readers; the large collections are bitmaps and columns
        - shadow         # shadowing err in a short scope is idiomatic

    misspell:
      locale: UK
      ignore-rules: [artifact, artifacts, catalogs, humanize, materialized, materializes, prioritize] # names in Go, SQL and the CLI
      mode: restricted # comments only

    revive:
      rules:
        # The other rules repeat staticcheck or are matters of style.
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments

    sloglint:
      no-mixed-args: true
      # static-msg is off, because Raft's log messages are forwarded unchanged.
      key-naming-case: snake

    staticcheck:
      checks:
        - all
        - -ST1000 # duplicates revive's package-comments
        - -QF*    # editor suggestions

  exclusions:
    rules:
      # A test may require an unwrapped error type, handle only some kinds, and ignore errors that a later assertion
      # would reveal.
      - path: _test\.go$
        linters: [errcheck, errorlint, exhaustive]
      # Deferred cleanup. A writer is closed explicitly, and that error is checked.
      - source: '^\s*defer .*\b(Close|Cleanup|Remove|RemoveAll|Rollback|[Ss]top)\('
        linters: [errcheck]

issues:
  max-issues-per-linter: 0 # show everything
  max-same-issues: 0

formatters:
  enable: [gofmt]
