package cli

import (
	"fmt"
	"os"
	"os/user"
)

// anonymous is Kafka's user for a connection without authentication.
const anonymous = "ANONYMOUS"

// operatorName returns the name to record in the history: the Kafka user, or the OS user and host if
// the connection does not identify the operator.
func (a *app) operatorName(kafkaUser string) string {
	if kafkaUser != "" && kafkaUser != anonymous {
		return kafkaUser
	}
	if a.osUser != "" {
		return a.osUser
	}
	host, _ := os.Hostname()
	local, err := user.Current()
	if err != nil { // a container may run under a UID without a name
		return fmt.Sprintf("uid-%d@%s", os.Getuid(), host)
	}
	return local.Username + "@" + host
}
