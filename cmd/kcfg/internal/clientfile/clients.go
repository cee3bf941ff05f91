package clientfile

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

const (
	mergeAfter  = 1000 // beyond this many clients, those that differ only in the digits of their ID count once
	maxClients  = 2500
	maxKeptSize = 16 << 20
)

// clientSet decides which blocks are different clients and which are restarts.
type clientSet struct {
	options        Options
	kept           map[string]*keptBlock // by the key from appendIdentity
	count          int                   // the number of blocks passed to keep
	size           int
	mergedFromLine int    // the line of the first block that was dropped because of mergeAfter
	excludedByKind bool   // --kind has excluded a client
	key            []byte // reused for lookups
	spare          *block // a dropped block that newBlock can reuse
}

type keptBlock struct {
	*block
	order        int
	replacedLine int // the line of the latest differing block that this block replaces
}

// newBlock returns an empty block. It reuses a dropped block if possible, because a log can contain millions
// of blocks and nearly all are dropped.
func (s *clientSet) newBlock() *block {
	b := s.spare
	if b == nil {
		return new(block)
	}
	s.spare = nil
	*b = block{entries: b.entries[:0]}
	return b
}

// add takes a finished block. It skips blocks that do not describe a client of the requested kind.
func (s *clientSet) add(b *block) error {
	if b.library == librdkafka && b.kind == 0 {
		keys := make(map[string]bool)
		for _, e := range b.entries {
			keys[e.key] = true
		}
		b.kind = cmp.Or(rules.KindOf(keys), s.options.Kind)
		if b.kind == 0 {
			return fmt.Errorf("line %d: the log does not show the kind of this client; add --kind producer or --kind consumer", b.line)
		}
	}
	switch {
	case b.kind == 0:
		return nil
	case s.options.Kind != 0 && !s.options.Kind.Overlaps(b.kind):
		s.excludedByKind = true
		return nil
	case !b.started || b.library == java && len(b.entries) == 0:
		return fmt.Errorf("line %d: no configuration was recognized after this heading; provide the unfiltered log of one process, oldest line first", b.line)
	}
	s.keep(b)
	if len(s.kept) > maxClients || s.size > maxKeptSize {
		return fmt.Errorf("line %d: the log exceeds the limit of %d different clients or %d MiB of configuration; check it in parts", b.line, maxClients, maxKeptSize>>20)
	}
	return nil
}

// keep stores a block as a new client, or in place of an earlier block of the same client.
func (s *clientSet) keep(b *block) {
	s.count++
	s.key = b.appendIdentity(s.key[:0])
	b.envelope.text = nil
	old := s.kept[string(s.key)]
	if old != nil && b.envelope.predates(&old.envelope) {
		// The log is not in order, or the clock was set back. Either block may be the current one.
		if b.sameEntries(old.block) && b.version == old.version {
			return
		}
		s.key = b.appendSettings(s.key)
		old = s.kept[string(s.key)]
	}
	if old == nil && len(s.kept) >= mergeAfter {
		// An application that creates a client per request numbers the client IDs, so ignore their digits.
		s.key = slices.DeleteFunc(append(s.key[:0], b.value("client.id")...), isDigit)
		s.key = b.appendSettings(s.key)
		if s.kept[string(s.key)] != nil {
			s.mergedFromLine = cmp.Or(s.mergedFromLine, b.line)
			s.spare = b
			return
		}
	}
	if old == nil {
		s.kept[string(s.key)] = &keptBlock{block: b, order: s.count}
		s.size += len(s.key) + b.size
		return
	}
	b.version = cmp.Or(b.version, old.version)
	if !b.sameEntries(old.block) || old.version != "" && old.version != b.version {
		old.replacedLine = old.line
	}
	s.size += b.size - old.size
	s.spare = old.block
	old.block = b
	old.order = s.count
}

func (b *block) sameEntries(other *block) bool {
	return slices.EqualFunc(b.entries, other.entries, func(x, y entry) bool { return x.key == y.key && x.value == y.value })
}

func appendFields(key []byte, fields ...string) []byte {
	for _, field := range fields {
		key = append(key, '\n')
		key = append(key, field...)
	}
	return key
}

// appendIdentity appends the block's identity to key. Two blocks share an identity only if the later block
// may replace the earlier block.
func (b *block) appendIdentity(key []byte) []byte {
	process, _, _ := strings.Cut(b.heading, "INFO ") // identical blocks from different threads count once
	id := b.value("client.id")
	key = append(key, byte(b.kind))
	key = appendFields(key, b.source, b.prefix, process, b.handle, id)
	if isGeneratedID(id) || b.concurrent || !b.complete || b.library == librdkafka && handleKind(b.handle) == 0 {
		return b.appendSettings(key)
	}
	b.envelope.summarize()
	key = binary.BigEndian.AppendUint32(key, b.envelope.checksum)
	for _, e := range b.entries {
		switch e.key {
		case "bootstrap.servers", "group.id", "transactional.id", "key.serializer", "value.serializer", "key.deserializer", "value.deserializer":
			key = appendFields(key, e.key, e.value)
		}
	}
	return key
}

// appendSettings appends the block's kind, library, version and all entries except the client ID to key.
func (b *block) appendSettings(key []byte) []byte {
	key = append(key, byte(b.kind))
	key = appendFields(key, b.library, b.version)
	for _, e := range b.entries {
		if e.key != "client.id" {
			key = appendFields(key, e.key, e.value)
		}
	}
	return key
}

// isGeneratedID reports whether unrelated applications get this client ID by default.
func isGeneratedID(id string) bool {
	for id != "" && isDigit(id[len(id)-1]) {
		id = id[:len(id)-1]
	}
	switch id {
	case "", "rdkafka", "producer-", "consumer-", "consumer-null-", "adminclient-":
		return true
	}
	return false
}

// toFile returns the clients of the kept blocks in log order, with notes about incomplete and replaced
// blocks.
func (s *clientSet) toFile() (*File, error) {
	if len(s.kept) == 0 && s.excludedByKind {
		return nil, fmt.Errorf("this log has no %s configuration; remove --kind to check its other clients", s.options.Kind)
	}
	f := new(File)
	for _, b := range slices.SortedFunc(maps.Values(s.kept), func(a, b *keptBlock) int { return a.order - b.order }) {
		c, err := b.toClient()
		if err != nil {
			return nil, err
		}
		f.Clients = append(f.Clients, c)
		if !b.complete && b.library == librdkafka {
			f.addNote(b.line, "this block may be cut off: no topic settings such as acks follow it, so they are not checked")
		} else if !b.complete {
			f.addNote(b.line, "this block is cut off: the missing keys are not checked")
		}
		if b.replacedLine > 0 {
			f.addNote(b.line, "this block replaces the different block at line %d, as a restart of the same client", b.replacedLine)
		}
	}
	if s.mergedFromLine > 0 {
		f.addNote(s.mergedFromLine, "after %d clients, those that differ only in the digits of their client ID count once", mergeAfter)
	}
	return f, nil
}

// toClient validates the values of a block and converts the block to a Client.
func (b *block) toClient() (*Client, error) {
	c := newClient(strings.TrimSuffix(b.library+"/"+b.version, "/"), b.kind)
	usesConsumerProtocol := strings.EqualFold(b.value("group.protocol"), "consumer")
	for _, e := range b.entries {
		if !pushconfig.KindsOf(e.key).Overlaps(b.kind) || usesConsumerProtocol && slices.Contains(classicGroupKeys, e.key) {
			continue
		}
		value := e.value
		if !utf8.ValidString(value) {
			value, _ = textfile.Decode([]byte(value))
		}
		if pushconfig.TypeOf(e.key) == sensitive.List {
			value = strings.ReplaceAll(strings.Trim(value, "[]"), "class ", "")
		}
		if requirement := c.unmetRequirement(e.key, value); requirement != "" {
			return nil, fmt.Errorf("line %d: %s: must be %s", e.line, e.key, requirement)
		}
		c.Values[e.key] = value
		c.Lines[e.key] = e.line
	}
	return c, nil
}
