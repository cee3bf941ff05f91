# The library's module is not listed, because applications inherit its minimum versions.
version: 2
updates:
  # This entry works only while go.mod requires a published version of the library: see CONTRIBUTING.md.
  - package-ecosystem: gomod
    directory: /cmd/kcfg
    schedule:
      interval: monthly
    allow:
      - dependency-type: all # scanners also report indirect dependencies
    ignore:
      - dependency-name: github.com/kcfg-go/kcfg # a release sets this version
      # Through go.work, franz-go changes in the library's tests too, so upgrade it by hand: see CONTRIBUTING.md.
      - dependency-name: github.com/twmb/franz-go*
    groups:
      command:
        patterns: ['*']

  - package-ecosystem: gomod
    directory: /tools
    schedule:
      interval: monthly
    allow:
      - dependency-type: direct
      # go.mod marks the modules of its tool directives as indirect.
      - dependency-name: github.com/golangci/golangci-lint/v2
        dependency-type: all
      - dependency-name: golang.org/x/perf
        dependency-type: all
      - dependency-name: golang.org/x/vuln
        dependency-type: all
      - dependency-name: gotest.tools/gotestsum
        dependency-type: all
    groups:
      tools:
        patterns: ['*']

  - package-ecosystem: maven
    directory: /java
    schedule:
      interval: monthly
    ignore:
      - dependency-name: org.apache.kafka:kafka-clients # the oldest supported version; applications bring their own
    groups:
      java:
        patterns: ['*']

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      workflows:
        patterns: ['*']
