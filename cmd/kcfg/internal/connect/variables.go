package connect

import (
	"errors"
	"os"
	"strings"
)

// The environment variables that supply two of the flags.
const (
	serversVariable = "KCFG_BOOTSTRAP_SERVER"
	configVariable  = "KCFG_COMMAND_CONFIG"
)

const defaultServer = "localhost:9092"

// variableUse says what has become of the variables.
type variableUse int

const (
	variablesUnset variableUse = iota
	variablesUsed
	variablesOff // at least one is set, but so is a connection flag
)

var errNoBroker = errors.New("no broker is named, because a connection flag turns off " + serversVariable + " and " + configVariable +
	"; add --bootstrap-server, and any other connection flag that the cluster needs")

var errNoBrokerInVariables = errors.New("no broker is named; set " + serversVariable + ", or add bootstrap.servers to the file that " +
	configVariable + " names")

// ReadVariables takes the connection from the environment, unless a connection flag was given. Flags and variables are
// never combined, because that could send one cluster's password to another. Call it after the flags are parsed.
func (f *Flags) ReadVariables() {
	// A value ends in a line break if it comes from a file.
	servers, configFile := strings.TrimSpace(os.Getenv(serversVariable)), strings.TrimSpace(os.Getenv(configVariable))
	switch {
	case servers == "" && configFile == "":
	case len(f.Args()) > 0:
		f.variables = variablesOff
	default:
		f.variables, f.servers, f.configFile = variablesUsed, servers, configFile
	}
}

// requireBroker handles settings that name no broker. The default address is meant only for someone who has not chosen
// a cluster.
func (f *Flags) requireBroker() error {
	switch f.variables {
	case variablesOff:
		return errNoBroker
	case variablesUsed:
		return errNoBrokerInVariables
	case variablesUnset:
	}
	return nil
}

// nameSource replaces the flag at the start of a message with the variable that has supplied it.
func (f *Flags) nameSource(message string) string {
	if f.variables != variablesUsed {
		return message
	}
	for flag, variable := range map[string]string{"--bootstrap-server": serversVariable, "--command-config": configVariable} {
		if rest, ok := strings.CutPrefix(message, flag); ok {
			return variable + rest
		}
	}
	return message
}
