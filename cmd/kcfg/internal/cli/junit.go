package cli

import (
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// formatJUnit is the --output format for JUnit XML, which CI systems read.
const formatJUnit = "junit"

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"` // always 0; Jenkins requires it
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
	Out      string      `xml:"system-out,omitempty"`
}

type junitCase struct {
	Application string        `xml:"classname,attr"`
	Rule        string        `xml:"name,attr"`
	Failure     *junitFailure `xml:"failure"`
	Skipped     *junitFailure `xml:"skipped"`
	Out         string        `xml:"system-out,omitempty"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

func printJUnit(out io.Writer, findings []finding, notes []string) error {
	s := junitSuite{Name: "kcfg check", Tests: max(1, len(findings)), Out: strings.Join(notes, "\n")}
	if len(findings) == 0 { // pipelines fail on a report without tests
		s.Cases = []junitCase{{Application: "kcfg", Rule: "nothing to check"}}
	}
	// Applications of different users can have the same name. Find those names, to keep test names unique.
	userByName := make(map[string]string)
	ambiguous := make(map[string]bool)
	for _, f := range findings {
		user, seen := userByName[f.Name]
		userByName[f.Name] = f.User
		ambiguous[f.Name] = ambiguous[f.Name] || seen && user != f.User
	}
	for _, f := range findings {
		c := junitCase{Application: f.Name, Rule: f.Rule}
		if ambiguous[f.Name] {
			c.Application += " of user " + f.User
		}
		text := f.linePrefix() + fmt.Sprintf("%s: change to %s, owner %s, clients %s", f.Severity, strings.Join(f.Change, " or "), f.owner(), joinTruncated(f.Instances))
		switch {
		case len(f.Instances) == 0 && f.exception != nil:
			s.Skipped++
			c.Skipped = &junitFailure{Message: f.exception.String()}
		case len(f.Instances) == 0:
		case f.Severity == "error":
			s.Failures++
			c.Failure = &junitFailure{f.Why, text}
		default:
			c.Out = f.Why + " " + text
		}
		s.Cases = append(s.Cases, c)
	}
	b, err := xml.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, xml.Header+output.Text(string(b)))
	return err
}
