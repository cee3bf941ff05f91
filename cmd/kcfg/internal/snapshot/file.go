package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/utc"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// File is the stored form of a snapshot, which is also what "kcfg clients --output json" prints.
type File struct {
	// Taken is when the snapshot was taken. The command omits it, and Read then uses the time of the newest
	// report.
	Taken   time.Time `json:"taken,omitzero"`
	Clients []Client  `json:"clients"`
}

// Client is one client's report in a File.
type Client struct {
	pushconfig.Report

	At     time.Time `json:"reported"`
	Silent bool      `json:"silent"`
}

// ClientOf returns the report of an evaluated client.
func ClientOf(c *fleet.Client) Client { return Client{c.Report, c.At.UTC(), c.Silent} }

// FileOfClients returns a File with the reports of evaluated clients.
func FileOfClients(all []*fleet.Client) *File {
	f := &File{Clients: make([]Client, len(all))}
	for i, c := range all {
		f.Clients[i] = ClientOf(c)
	}
	return f
}

// maxFileBytes is large enough for 100,000 clients.
const maxFileBytes = 1 << 30

// Read reads a snapshot file, or standard input if path is "-".
func Read(path string) (*File, error) {
	content, err := textfile.Bytes(path, maxFileBytes)
	if err != nil {
		return nil, err
	}
	f, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf(`not a valid snapshot: %w; create one with "kcfg clients --output json"`, err)
	}
	return f, nil
}

func parse(content []byte) (*File, error) {
	if !bytes.HasPrefix(content, []byte("{")) { // PowerShell writes UTF-16
		content = []byte(textfile.Decode(content))
	}
	number := 0
	for line := range bytes.Lines(content) {
		number++
		if err := textfile.CheckEncoding(string(bytes.TrimSuffix(line, []byte("\n")))); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	var raw struct {
		Taken   json.RawMessage
		Clients []json.RawMessage
	}
	err := json.Unmarshal(content, &raw)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("line %d: invalid or truncated JSON", 1+bytes.Count(content[:syntax.Offset], []byte("\n")))
	}
	if err != nil || raw.Clients == nil {
		return nil, errors.New("the list of clients is missing")
	}
	var taken time.Time
	if raw.Taken != nil && json.Unmarshal(raw.Taken, &taken) != nil {
		return nil, errors.New("taken must be a time such as 2026-12-18T12:00:00Z")
	}
	f := &File{Taken: utc.Of(taken)}
	var parser pushconfig.ReportParser
	for i, rawClient := range raw.Clients {
		var rest struct {
			Reported time.Time
			Silent   bool
		}
		var compact bytes.Buffer // indentation must not count toward a report's size limit
		_ = json.Compact(&compact, rawClient)
		r, err := parser.Parse(compact.Bytes())
		if err != nil {
			return nil, fmt.Errorf("client number %d is not a valid report: %w", i+1, err)
		}
		if json.Unmarshal(compact.Bytes(), &rest) != nil {
			return nil, fmt.Errorf("client number %d is not a valid report: reported must be a time such as 2026-12-18T12:00:00Z, and silent a boolean", i+1)
		}
		rest.Reported = utc.Of(rest.Reported)
		f.Clients = append(f.Clients, Client{*r, rest.Reported, rest.Silent})
		if taken.IsZero() && rest.Reported.After(f.Taken) {
			f.Taken = rest.Reported
		}
	}
	return f, nil
}
