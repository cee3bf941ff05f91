package connect

import (
	"os"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// Args returns the flags that make another command connect in the same way, including those from the variables. A value
// that may be a secret, such as a password instead of its file's name, is replaced by a placeholder.
func (f *Flags) Args() (args []string) {
	add := func(name, value string, isShown func(string) bool, placeholder string) {
		if value == "" {
			return
		}
		if !isShown(value) {
			value = placeholder
		}
		args = append(args, output.Flag(name, value))
	}
	add("bootstrap-server", f.servers, isAddressList, "BROKERS")
	add("command-config", f.configFile, isReusableFile, "FILE")
	if f.tls {
		args = append(args, "--tls")
	} else if f.tlsFlag != nil && f.tlsFlag.Changed {
		args = append(args, "--tls=false")
	}
	add("tls-ca", f.caFile, isReusableFile, "FILE")
	add("tls-cert", f.certFile, isReusableFile, "FILE")
	add("tls-key", f.keyFile, isReusableFile, "FILE")
	add("sasl-user", f.user, func(name string) bool { return !output.IsWithheld(name) }, "NAME")
	add("sasl-password-file", f.passwordFile, isReusableFile, "FILE")
	add("sasl-mechanism", f.mechanism, isMechanism, "MECHANISM")
	return args
}

func isAddressList(value string) bool {
	_, err := parseSeeds(value)
	return err == nil
}

// isReusableFile reports whether a value names standard input, or a file that exists and whose name looks like no
// secret. A pipe, as from <(...), is gone when the command ends.
func isReusableFile(path string) bool {
	info, err := os.Stat(path)
	return path == "-" || err == nil && info.Mode()&os.ModeNamedPipe == 0 && !output.IsWithheld(path)
}

func isMechanism(name string) bool {
	return slices.Contains(append(passwordMechanisms(), oauthBearer, mskIAM), strings.ToUpper(name))
}
