// Package integration tests the library and the Java reporter on real Kafka. Most tests share one cluster.
// All are skipped unless the environment requests Kafka. They spend most of their time waiting, so run them in
// parallel. Keep -count=1, because the test cache does not notice the variables that TestMain reads:
//
//	REQUIRE_KAFKA=1 go test -count=1 -parallel 4 -timeout 30m ./internal/integration
//	KCFG_KAFKA=3.9.2 go test -count=1 -parallel 4 -timeout 30m ./internal/integration
package integration
