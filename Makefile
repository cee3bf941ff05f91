# The commands of this repository; "make" lists them. The gate is .ci/run.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c

TOOL     := GOWORK=off go tool -modfile=tools/go.mod
FUZZTIME ?= 60s
SEEDTIME ?= 1h

.DEFAULT_GOAL := help
.PHONY: help test race lint tidy fuzz bench soak kafka-test kafka-test-old picture release newest ci

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-14s %s\n", $$1, $$2 }' Makefile

test: ## all tests; those about waiting run in virtual time
	go test -tags synctests work

race: ## all tests with the race detector
	go test -race -tags synctests work

lint: ## golangci-lint as pinned in tools/go.mod (its first build takes minutes)
	"$$($(TOOL) -n golangci-lint)" run ./... ./cmd/kcfg/...

tidy: ## go mod tidy for both modules
	GOWORK=off go mod tidy
	cd cmd/kcfg; export GOWORK=off; trap 'go mod edit -dropreplace github.com/kcfg-go/kcfg' EXIT; \
	go mod edit -replace github.com/kcfg-go/kcfg=../..; go mod tidy

fuzz: ## every fuzz target, FUZZTIME=60s each
	.ci/fuzz $(FUZZTIME)

bench: ## what the library costs, as ratios to bare kgo in the same run (3 minutes)
	go test -run '^$$' -bench . -benchtime 51x ./internal/bench
	go test -run '^$$' -bench SelfTest -benchtime 51x ./internal/kgox
	go test -run '^$$' -bench Loopback -benchmem ./internal/override
	go test -tags synctests -count=1 -run 'Rest|Fleet' -v ./internal/bench

soak: ## the long tests (build tag soak), two of them on a real Kafka; random situations for SEEDTIME=1h
	go test -tags synctests -count=1 -timeout 0 ./internal/differential -seeds.for=$(SEEDTIME)
	REQUIRE_KAFKA=1 go test -tags soak,synctests -count=1 -run Soak -timeout 60m -p 1 -v \
		./internal/bench ./internal/integration ./cmd/kcfg/internal/serve

# REQUIRE_KAFKA makes a Kafka that does not start a failure and not a skip.
KAFKA_TEST := REQUIRE_KAFKA=1 go test -race -tags synctests -p 1 -parallel 8 -count=1 -timeout 12m \
	./internal/kafkatest ./internal/integration ./cmd/kcfg/internal/{e2e,clientfile,connect}

kafka-test: ## the tests with a real Kafka (needs Java 17; Maven fetches 45 MB, once)
	$(KAFKA_TEST)

kafka-test-old: ## the same with the last Kafka before version 4
	KCFG_KAFKA=3.9.2 $(KAFKA_TEST)

picture: ## docs/overview.png, a picture of the demo (needs Chromium)
	dir=$$(mktemp -d); trap 'kill $$(jobs -p) || true; wait; rm -r "$$dir"' EXIT; \
	go build -o "$$dir/kcfg" ./cmd/kcfg; \
	"$$dir/kcfg" broker --demo --port 9392 & sleep 10; \
	"$$dir/kcfg" serve --bootstrap-server localhost:9392 --listen localhost:8390 & sleep 15; \
	chromium --headless $$([[ $$UID != 0 ]] || echo --no-sandbox) --hide-scrollbars --user-data-dir="$$dir/profile" \
		--window-size=1280,900 --screenshot=docs/overview.png http://localhost:8390

release: ## dist/ with archives for Linux, macOS and Windows, the jar, and checksums
	.ci/release dist

newest: ## the library's tests on the newest franz-go
	.ci/newest

ci: ## the gate
	.ci/run
