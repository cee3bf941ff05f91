# golangci-lint, pinned in tools/go.mod:
#
#   make lint
#
# Only the linters listed below are enabled. These are left out on purpose:
#   contextcheck      it cannot tell that a client's goroutines outlive the call
#                     that starts them by design
#   exhaustive        we switch on kmsg's enums, which have 90 members
#   gochecknoglobals  it has no settings, so it also rejects read-only tables;
#                     reassign, below, finds writes across packages
#   makezero          frames are built with make([]byte, 4) for the length,
#                     followed by append
#   paralleltest, tparallel   tests that count goroutines or measure time run
#                     alone, and the subtests of a parallel test may be sequential
#   perfsprint, prealloc, mnd, varnamelen, wsl   they check taste, not bugs
#   wrapcheck, err113 we add context to an error once, not at every call
version: "2"

run:
  allow-parallel-runners: true
  build-tags:
    - soak
    - synctests

linters:
  default: none
  enable:
    # bugs
    - asasalint
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - fatcontext
    - gocheckcompilerdirectives
    - gocritic
    - gosec
    - govet
    - ineffassign
    - mirror
    - nilerr
    - nilnesserr
    - noctx
    - reassign
    - staticcheck
    - unparam
    - unused
    - wastedassign

    # style
    - asciicheck
    - bidichk
    - containedctx
    - dupword
    - errname
    - forbidigo
    - gochecknoinits
    - godot
    - importas
    - misspell
    - modernize
    - nakedret
    - nolintlint
    - predeclared
    - revive
    - unconvert
    - usestdlibvars
    - whitespace

    # tests
    - testifylint
    - thelper
    - usetesting

  settings:
    forbidigo:
      analyze-types: true # so that it sees through renamed imports
      forbid:
        - pattern: ^fmt\.Print(|f|ln)$
          msg: a library prints nothing; use the client's logger
        - pattern: ^time\.Sleep$
          msg: wait for the condition, or for a timer and ctx; synctest bubbles go into *_synctest_test.go
        - pattern: ^os\.(Getenv|LookupEnv|Environ|ExpandEnv)$
          msg: the environment changes nothing here; take an option
        - pattern: ^errors\.As$
          msg: use errors.AsType

    gocritic:
      enabled-tags:
        - diagnostic
        - performance
        - style
      disabled-checks:
        - appendAssign    # we append to clipped slices and assign the result to a new name
        - badRegexp       # reports every range of ASCII punctuation as a mistake
        - emptyStringTest # len(s) == 0 next to other lengths is fine
        - evalOrder       # return x, f(x) is fine while f changes nothing
        - ifElseChain     # a chain of unrelated conditions reads better than switch true
        - importShadow    # client, errors and url are good names for variables too
        - initClause      # incrementing a counter in an if header is clear
        - paramTypeCombine # (a, b int) or (a int, b int): the writer's choice
        - regexpSimplify  # [0-9] is explicit about what it matches
        - sloppyReassign  # err = f() is how an outer err is set
        - unnamedResult   # names are given where two results could be confused
        - whyNoLint       # nolintlint asks for the reason
      settings:
        hugeParam:
          sizeThreshold: 512 # as franz-go: event and config structs go by value
        rangeValCopy:
          sizeThreshold: 512

    gosec:
      # Only these rules are enabled. The main omissions are G101 (it treats every name that contains
      # "password" as a credential, and this library must name them), G104 (errcheck covers it), G115
      # (every length on the wire is an int32, and lengths are checked when read and fuzzed) and G404
      # (jitter does not need cryptographic randomness).
      includes:
        - G102 # listening on all interfaces
        - G103 # unsafe
        - G108 # pprof exposed
        - G109 # Atoi cut to int32
        - G110 # decompression bomb
        - G112 # no header timeout
        - G114 # no timeouts at all
        - G116 # bidirectional text
        - G123 # TLS resumption around VerifyPeerCertificate
        - G303 # predictable temporary file
        - G305 # archive path traversal
        - G401
        - G402 # bad TLS settings
        - G403
        - G405
        - G406
        - G407
        - G501
        - G502
        - G503
        - G505
        - G506
        - G507

    govet:
      enable-all: true
      disable:
        - shadow         # err in an inner scope is Go's own idiom
        - fieldalignment # fields are in the order in which they are read

    importas:
      no-unaliased: true
      alias:
        - pkg: github.com/kcfg-go/kcfg/errors
          alias: cfgerrors

    misspell:
      locale: US

    nakedret:
      max-func-lines: 5

    nolintlint:
      require-explanation: true
      require-specific: true

    reassign:
      patterns:
        - .*

    revive:
      confidence: 0.8
      rules:
        - name: atomic
        - name: blank-imports
        - name: constant-logical-expr
        - name: context-as-argument
          arguments:
            - allow-types-before: "*testing.T,*testing.B,*testing.F,testing.TB"
        - name: context-keys-type
        - name: defer
          arguments:
            - [immediate-recover, method-call, recover] # tests use the other patterns for cleanup
        - name: dot-imports
        - name: early-return
        - name: empty-lines
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: identical-branches
        - name: increment-decrement
        - name: indent-error-flow
        - name: optimize-operands-order
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: string-of-int
        - name: struct-tag
        - name: superfluous-else
        - name: time-equal
        - name: unconditional-recursion
        - name: unexported-naming
        - name: unexported-return
        - name: unnecessary-stmt
        - name: unreachable-code
        - name: useless-break
        - name: var-declaration
        - name: waitgroup-by-value
        # time-naming is off because it reads Min as minutes. var-naming is off because names follow
        # the Kafka protocol (ApiVersions, ClientId), and package errors is always imported as
        # cfgerrors.

    staticcheck:
      checks:
        - all
        - -ST1000 # revive checks package comments
        - -ST1003 # names follow the Kafka protocol, as above
        - -ST1005 # errors may begin with the name of a Kafka request
        - -ST1020 # revive checks comments on exported names
        - -ST1021
        - -ST1022
        - -QF* # refactorings for editors, not bugs

    testifylint:
      disable:
        - encoded-compare # the exact bytes of a record format matter
        - require-error # assert keeps going on purpose in table tests

    thelper: # require the call to Helper, but no particular parameter names
      test:
        name: false
      benchmark:
        name: false
      fuzz:
        name: false
      tb:
        name: false

  exclusions:
    generated: strict
    presets:
      # Where we drop errors from Close, Flush and printing, nobody could act on them. The other cases
      # are few and reviewed.
      - std-error-handling
    rules:
      # Programs may print and read the environment, but the library may not. Programs, the library
      # and their tests must not sleep.
      - path: ^(examples|cmd)/
        linters: [forbidigo]
        text: a library prints nothing|the environment changes nothing
      # In a testing/synctest bubble, time.Sleep advances the fake clock. Such tests have their own
      # files.
      - path: _synctest_test\.go$
        linters: [forbidigo]
        text: time\.Sleep
      # Tests may read the environment, for example to find Java.
      - path: _test\.go$|^internal/kafkatest/
        linters: [forbidigo]
        text: the environment changes nothing
      # A test's dials, listens and commands end with the test or its broker.
      - path: _test\.go$|^internal/(fakebroker|kafkatest)/
        linters: [noctx]
      # d *= time.Second over a table of numbers.
      - path: _test\.go$
        linters: [durationcheck]
      # The methods of kmsg.Request and kmsg.Response, which kmsg documents.
      - path: ^internal/wire/
        linters: [revive]
        text: exported method \S+\.(Key|MaxVersion|SetVersion|GetVersion|IsFlexible|ResponseKind|RequestKind|AppendTo|ReadFrom|Throttle|SetThrottle|TimeoutMillis) should have comment
      # A broker's handler puts the error in the response and returns nil.
      - path: ^internal/fakebroker/
        linters: [nilerr]
      # A helper keeps the signature of similar helpers, and a fake keeps the signature of what it
      # replaces.
      - path: _test\.go$
        linters: [unparam]
      # Table tests may range over large structs, and may defer cleanup in a loop until the test ends.
      - path: _test\.go$
        linters: [gocritic]
        text: rangeValCopy|hugeParam|deferInLoop
      # Tests connect only to brokers that they started, with certificates that they created.
      - path: _test\.go$
        linters: [gosec]
        text: G402

      # The agent passes a pushconfig.Report by value, because each step of a sync edits its own copy.
      - path: internal/agent/
        linters: [gocritic]
        text: 'hugeParam: (description|r) is heavy'

      # An example may exit with log.Fatal, which releases whatever it left open.
      - path: ^examples/
        linters: [gocritic]
        text: exitAfterDefer
      # thelper mistakes the body of a test that runs in virtual time for a helper.
      - path: ^kcfgtest/
        linters: [thelper]

formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes:
        - github.com/kcfg-go/kcfg

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
