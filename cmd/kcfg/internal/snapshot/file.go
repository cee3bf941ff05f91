package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// File is what kcfg clients --output json prints.
type File struct {
	// Taken is missing in the output of the command: there it is the time of the newest report.
	Taken   time.Time `json:"taken,omitzero"`
	Clients []Client  `json:"clients"`
}

// Client is one in a File.
type Client struct {
	pushconfig.Report

	At     time.Time `json:"reported"`
	Silent bool      `json:"silent"`
}

// FileOf returns the file of clients.
func FileOf(all []admin.ClientReport) *File {
	f := &File{Clients: make([]Client, len(all))}
	for i := range all {
		f.Clients[i] = Client{all[i].Report, all[i].At.UTC(), all[i].Silent}
	}
	return f
}

// FileOfClients returns the file of evaluated clients.
func FileOfClients(all []*fleet.Client) *File {
	f := &File{Clients: make([]Client, len(all))}
	for i, c := range all {
		f.Clients[i] = Client{c.Report, c.At.UTC(), c.Silent}
	}
	return f
}

// largest has room for 100,000 clients.
const largest = 1 << 30

// Read reads a file, or standard input for -.
func Read(path string) (*File, error) {
	content, err := textfile.Bytes(path, largest)
	if err != nil {
		return nil, err
	}
	f, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf(`%s is not a valid snapshot: %w; create one with "kcfg clients --output json"`, path, err)
	}
	return f, nil
}

func parse(content []byte) (*File, error) {
	if !bytes.HasPrefix(content, []byte("{")) { // PowerShell writes UTF-16
		text, _ := textfile.Decode(content)
		content = []byte(text)
	}
	var raw struct {
		Taken   time.Time
		Clients []json.RawMessage
	}
	err := json.Unmarshal(content, &raw)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("line %d: invalid or truncated JSON", 1+bytes.Count(content[:syntax.Offset], []byte("\n")))
	}
	if err != nil || raw.Clients == nil {
		return nil, errors.New("the list of clients is missing")
	}
	f := &File{Taken: raw.Taken}
	for i, one := range raw.Clients {
		var rest struct {
			Reported time.Time
			Silent   bool
		}
		var compact bytes.Buffer // a report has a largest size
		_ = json.Compact(&compact, one)
		r, err := pushconfig.ParseReport(compact.Bytes())
		if err != nil || json.Unmarshal(compact.Bytes(), &rest) != nil {
			return nil, fmt.Errorf("client number %d is not a valid report", i+1)
		}
		f.Clients = append(f.Clients, Client{*r, rest.Reported, rest.Silent})
		if raw.Taken.IsZero() && rest.Reported.After(f.Taken) {
			f.Taken = rest.Reported
		}
	}
	return f, nil
}
