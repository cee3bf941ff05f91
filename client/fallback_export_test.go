package client

// These let tests choose the result of the self-test.
var (
	NewPluginAfterSelfTest   = newPlugin
	NewReporterAfterSelfTest = newReporter
	NewFromPlugin            = (*Plugin).newClient
)
