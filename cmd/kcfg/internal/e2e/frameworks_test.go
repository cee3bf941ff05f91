package e2e

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

var testFrameworks = flag.Bool("frameworks", false, "run the Java reporter in Spring Boot and Kafka Connect")

const repository = "../../../../"

// bootRelease is a version of Spring Boot, as listed in docs/compatibility.md.
type bootRelease struct {
	version, starter string
	poolError        string // how a send from the common pool fails with the property alone
}

// This test takes minutes, because it builds real applications and starts a JVM for each setup.
func TestJavaReporterWorksAsTheManualSays(t *testing.T) {
	if !*testFrameworks {
		t.Skip("needs Kafka and Maven: run make framework-test")
	}
	if *kcfgPath == "" {
		*kcfgPath = buildCommand(t.TempDir())
	}
	maven(t, repository+"java", "install", "-DskipTests")
	b := startBroker(t, kafkatest.DefaultVersion, nil)
	for _, release := range []bootRelease{
		{"3.5.16", "spring-boot-starter", `because "this.clientTelemetryReporter" is null`},
		{"4.2.0", "spring-boot-starter-kafka", "DefaultJwtRetriever could not be found"},
	} {
		t.Run("Boot "+release.version, func(t *testing.T) {
			b.testBootClass(t, release)
			b.testBootProperty(t, release)
		})
	}
	t.Run("Connect", b.testConnect)
}

// manualBlock returns the first code block in a language below a heading of docs/java.md.
func manualBlock(t *testing.T, heading, language string) string {
	t.Helper()
	_, section, _ := strings.Cut(readText(t, repository+"docs/java.md"), "## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	_, block, found := strings.Cut(section, "```"+language+"\n")
	require.True(t, found, "docs/java.md has no %s block below %q", language, heading)
	block, _, _ = strings.Cut(block, "```")
	return block
}

// build returns a directory with the executable app.jar, which includes the given class.
func (r bootRelease) build(t *testing.T, class string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(repository+"java/frameworks/boot")))
	writeText(t, filepath.Join(dir, "src", "main", "java", "com", "example", "KcfgReporting.java"), "package com.example;\n"+class)
	maven(t, dir, "package", "spring-boot:repackage", "-Dboot.version="+r.version, "-Dboot.starter="+r.starter)
	return filepath.Join(dir, "target")
}

func (b *broker) startBoot(t *testing.T, dir, command, properties string) *javaProgram {
	t.Helper()
	writeText(t, filepath.Join(dir, "application.properties"), "spring.kafka.bootstrap-servers="+b.Addrs()[0]+"\n"+
		"spring.kafka.producer.transaction-id-prefix=tx-${random.uuid}-\n"+
		prefixLines("spring.kafka.properties.", plantedSecrets)+properties)
	return b.startJava(t, dir, command)
}

const sentFromPool = "sent from ForkJoinPool.commonPool"

func (b *broker) testBootClass(t *testing.T, release bootRelease) {
	t.Helper()
	dir := release.build(t, manualBlock(t, "Spring Boot", "java"))
	t.Run("the first clients start on the common pool", func(t *testing.T) {
		app := b.startBoot(t, dir, "java -jar app.jar", "")
		app.awaitLog(sentFromPool)
		app.awaitLog(`JMX domains: .*kafka\.producer`)
		app.awaitLog(`JMX domains: .*kafka\.consumer`)
		app.awaitApplications(map[string]string{"com.example.App": "consumer,producer"})
		app.stopAndCheckReports()
	})
	t.Run("all clients keep their other reporters", func(t *testing.T) {
		app := b.startBoot(t, dir, "java -jar app.jar", prefixLines("spring.kafka.properties.", b.saslProperties())+`
			spring.kafka.bootstrap-servers=`+b.SASLAddrs()[0]+`
			spring.profiles.active=full
			spring.application.name=app
			spring.kafka.streams.application-id=streams-`+release.version+`
			spring.kafka.streams.state-dir=state
			spring.kafka.properties.kcfg.application.name=orders
			spring.kafka.properties.metric.reporters=org.apache.kafka.common.metrics.JmxReporter, com.example.App$OtherReporter`)
		app.awaitLog(sentFromPool)
		// Streams has an admin client, two consumers and a producer.
		for _, c := range app.awaitApplications(map[string]string{"orders": "admin,consumer,consumer,consumer,consumer,producer,producer"}) {
			app.awaitLog("other reporter: " + regexp.QuoteMeta(c.ClientID) + "\n")
		}
		app.stopAndCheckReports()
	})
}

func (b *broker) testBootProperty(t *testing.T, release bootRelease) {
	t.Helper()
	dir := release.build(t, "")
	property := manualBlock(t, "Without a code change", "properties")
	t.Run("the property alone fails on the common pool", func(t *testing.T) {
		b.startBoot(t, dir, "java -jar app.jar", property).awaitLog(regexp.QuoteMeta(release.poolError))
		assert.Contains(t, readText(t, repository+"docs/java.md"), release.poolError)
	})
	t.Run("the property works in an extracted jar", func(t *testing.T) {
		extract, start, _ := strings.Cut(manualBlock(t, "Without a code change", "sh"), "\n")
		runIn(t, dir, strings.Fields(extract)...)
		app := b.startBoot(t, dir, start, property)
		app.awaitLog(sentFromPool)
		app.awaitApplications(map[string]string{"app (com.example.App)": "consumer,producer"})
		app.stopAndCheckReports()
	})
}

const workerProperties = `
	listeners=http://127.0.0.1:0
	group.id=workers
	plugin.path=plugins
	plugin.discovery=service_load
	exactly.once.source.support=enabled
	key.converter=org.apache.kafka.connect.storage.StringConverter
	value.converter=org.apache.kafka.connect.storage.StringConverter
	config.storage.topic=configs
	config.storage.replication.factor=1
	offset.storage.topic=offsets
	offset.storage.replication.factor=1
	status.storage.topic=statuses
	status.storage.replication.factor=1
`

func (b *broker) testConnect(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(repository+"java/frameworks/connect")))
	maven(t, dir, "package", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies",
		"-Dkafka.version="+kafkatest.DefaultVersion, "-DoutputDirectory="+filepath.Join(dir, "libs"))
	// Like real connectors, these get a class loader of their own.
	require.NoError(t, os.Mkdir(filepath.Join(dir, "plugins"), 0o700))
	require.NoError(t, os.Rename(filepath.Join(dir, "target", "connect-1.jar"), filepath.Join(dir, "plugins", "connectors.jar")))
	properties := workerProperties + manualBlock(t, "Kafka Connect", "properties")
	for _, prefix := range []string{"", "producer.", "consumer.", "admin."} {
		properties += prefixLines(prefix, b.saslProperties()+plantedSecrets)
	}
	writeText(t, filepath.Join(dir, "worker.properties"), properties)

	worker := b.startJava(t, dir, "java -cp libs/* org.apache.kafka.connect.cli.ConnectDistributed worker.properties")
	address := worker.awaitLog(`REST server listening at (http://127\.0\.0\.1:\d+)`)[1]
	worker.awaitLog("Kafka Connect started")
	putConnector(t, address, "greeter", map[string]string{"connector.class": "com.example.Greeter"})
	putConnector(t, address, "printer", map[string]string{"connector.class": "com.example.Printer", "topics": "orders"})
	worker.awaitLog("received hello")
	worker.awaitApplications(map[string]string{
		"connect": "admin,consumer,consumer,consumer,producer,producer,producer,producer",
		"greeter": "admin,admin,consumer,consumer,producer", // the connector and its task both read offsets
		"printer": "consumer",
	})
	worker.stopAndCheckReports()
}

func putConnector(t *testing.T, address, name string, config map[string]string) {
	t.Helper()
	body, err := json.Marshal(config)
	require.NoError(t, err)
	awaitChecks(t, func(c *assert.CollectT) { // a worker refuses changes while it rebalances
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, fmt.Sprintf("%s/connectors/%s/config", address, name), bytes.NewReader(body))
		require.NoError(c, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		require.NoError(c, err)
		defer response.Body.Close()
		assert.Contains(c, []int{http.StatusOK, http.StatusCreated}, response.StatusCode)
	})
}
