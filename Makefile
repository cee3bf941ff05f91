# Run "make" to list the targets. CI runs .ci/run.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c

TOOL     := GOWORK=off go tool -modfile=tools/go.mod
FUZZTIME ?= 60s
SEEDTIME ?= 20m
VULNDB   ?= https://vuln.go.dev

# actionlint is not in tools/go.mod, because it does not compile with the YAML library that the other tools select.
ACTIONLINT := go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

.DEFAULT_GOAL := help
.PHONY: help test race lint tidy vuln fuzz bench soak kafka-test kafka-test-old broker-test framework-test picture release newest ci ci-full

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-14s %s\n", $$1, $$2 }' Makefile

test: ## run all tests; tests that wait use virtual time
	go test -tags synctests -timeout 30m work

race: ## run all tests with the race detector
	go test -race -tags synctests -timeout 60m work

lint: ## run golangci-lint as pinned in tools/go.mod (its first build takes minutes), and actionlint
	"$$($(TOOL) -n golangci-lint)" run ./... ./cmd/kcfg/...
	$(ACTIONLINT)

tidy: ## run go mod tidy for both modules
	GOWORK=off go mod tidy
	cd cmd/kcfg; export GOWORK=off; trap 'go mod edit -dropreplace github.com/kcfg-go/kcfg' EXIT; \
	go mod edit -replace github.com/kcfg-go/kcfg=../..; go mod tidy
	go mod download # completes go.work.sum, which go doc would otherwise change

# A module scan covers the modules that one package imports, whether or not their vulnerable code is called. Without
# go.work, the library has the minimum versions that applications inherit.
vuln: ## check the library's and the command's dependencies against VULNDB=https://vuln.go.dev
	@export GOTOOLCHAIN=$$(<.ci/toolchain); govulncheck=$$($(TOOL) -n govulncheck); \
	scan() { echo "-- $$*"; "$$govulncheck" -C "$$1" -db '$(VULNDB)' -scan module; }; status=0; \
	for package in client admin kcfgtest; do GOWORK=off scan $$package || status=1; done; \
	for system in linux darwin windows; do GOOS=$$system scan cmd/kcfg "for $$system" || status=1; done; exit $$status

fuzz: ## run every fuzz target for FUZZTIME=60s, and the property tests with new seeds
	.ci/fuzz $(FUZZTIME)

bench: ## measure the library's overhead relative to bare kgo (3 minutes)
	go test -run '^$$' -bench . -benchtime 51x ./internal/bench
	go test -run '^$$' -bench SelfTest -benchtime 51x ./internal/kgox
	go test -run '^$$' -bench Loopback -benchmem ./internal/override
	go test -tags synctests -count=1 -run 'Rest|Fleet' -v ./internal/bench

soak: ## run each generated differential test for SEEDTIME=20m, then the soak tests (some need real Kafka)
	go test -tags synctests -count=1 -timeout 0 ./internal/differential -seeds.for=$(SEEDTIME)
	REQUIRE_KAFKA=1 go test -tags soak,synctests -count=1 -run Soak -timeout 60m -p 1 -v \
		./internal/bench ./internal/integration ./cmd/kcfg/internal/serve
	go test -count=1 -timeout 30m -run Aging -v ./cmd/kcfg/internal/e2e -aging

# REQUIRE_KAFKA=1 enables the tests that need Kafka. They fail if Kafka does not start.
KAFKA_TEST := REQUIRE_KAFKA=1 go test -race -tags synctests -p 1 -parallel 8 -count=1 -timeout 30m \
	./internal/kafkatest ./internal/integration ./cmd/kcfg/internal/{e2e,outage,clientfile,connect}

kafka-test: ## run the tests that need real Kafka (needs Java 17; Maven downloads 45 MB once)
	$(KAFKA_TEST)

kafka-test-old: ## run the same tests against Kafka 3.9.2
	KCFG_KAFKA=3.9.2 $(KAFKA_TEST)

broker-test: ## run the README's steps and the eviction test on Kafka 2.8.2, 3.3.1, 3.6.0 and 4.4.0, and without topic IDs
	for versions in 2.8.2,4.4.0 3.3.1,3.6.0; do \
		go test -count=1 -parallel 32 -timeout 30m -run EachBroker -v ./cmd/kcfg/internal/e2e -brokers $$versions; \
	done
	go test -count=1 -timeout 30m -run WithoutTopicIDs -v ./cmd/kcfg/internal/e2e -brokers 3.6.0

framework-test: ## run the Java reporter in Spring Boot 3, Spring Boot 4 and Kafka Connect, set up as in docs/java.md
	go test -count=1 -timeout 30m -run JavaReporter -v ./cmd/kcfg/internal/e2e -frameworks

picture: ## update docs/overview.png, a screenshot of the demo (needs Chromium)
	dir=$$(mktemp -d); trap 'kill $$(jobs -p) || true; wait; rm -r "$$dir"' EXIT; \
	go build -o "$$dir/kcfg" ./cmd/kcfg; \
	"$$dir/kcfg" broker --demo --port 9392 & sleep 10; \
	"$$dir/kcfg" serve --no-auth --bootstrap-server localhost:9392 --listen localhost:8390 & sleep 15; \
	chromium --headless $$([[ $$UID != 0 ]] || echo --no-sandbox) --hide-scrollbars --user-data-dir="$$dir/profile" \
		--window-size=1280,900 --screenshot=docs/overview.png http://localhost:8390

release: ## build the Linux, macOS and Windows archives, the jar and checksums in dist/
	.ci/release dist

newest: ## run the library's tests against the newest franz-go
	.ci/newest

ci: ## run the checks that every change must pass (about 40 minutes with empty caches)
	.ci/run

ci-full: ## run all checks, as is done weekly and before a release (about 90 minutes on two cores)
	.ci/run --full
