package clientfile

import (
	"hash/crc32"
	"strings"
)

const (
	maxEnvelope = 32 << 10 // bytes
	maxTimes    = 8
)

// envelope summarizes the text around a block's heading, such as the log prefix and other JSON fields. Blocks
// with different checksums count as different processes, whichever field names the host or pod.
type envelope struct {
	text     []byte // the raw text, which is dropped when the block is kept
	checksum uint32 // covers all of the text except times and counters
	// wrapperChecksum covers only the first wrapperSize bytes, which also surround the block's entries.
	wrapperChecksum uint32
	wrapperSize     int
	times           []string // each sorts chronologically among times of the same format
}

func (e *envelope) add(text string) {
	if text == "" {
		return
	}
	if room := maxEnvelope - len(e.text); room > 0 {
		e.text = append(e.text, text[:min(len(text), room)]...)
		e.text = append(e.text, ',', ' ')
	}
}

// summarize sets the checksum and the times. Only blocks that may be restarts need them.
func (e *envelope) summarize() {
	text := string(e.text)
	words := appendStableWords(make([]byte, 0, len(text)), text[:e.wrapperSize])
	e.wrapperChecksum = crc32.ChecksumIEEE(words)
	e.checksum = crc32.ChecksumIEEE(appendStableWords(words, text[e.wrapperSize:]))
	for i := 0; i < len(text) && len(e.times) < maxTimes; i++ {
		if !isDigit(text[i]) {
			continue
		}
		end := i
		for end < len(text) && (isDigit(text[end]) || text[end] == ':' || text[end] == '.') {
			end++
		}
		number := text[i:end]
		whole, _, _ := strings.Cut(number, ".")
		switch {
		case strings.Count(whole, ":") >= 2:
			e.times = append(e.times, sortableTime(text[:max(i-1, 0)], number))
		case len(whole) >= len("1700000000"): // Unix time
			e.times = append(e.times, sortableTime("", number))
		}
		i = end
	}
}

// sortableTime returns clock, preceded by the date or day of the month at the end of before. It pads the date
// to a fixed width, so that the results can be compared as strings.
func sortableTime(before, clock string) string {
	const padding = "0000-00-00"
	before = before[max(len(before)-len(padding), 0):]
	date := before[len(strings.TrimRight(before, "0123456789-/")):]
	return padding[len(date):] + date + " " + clock[:min(len(clock), 32)]
}

// predates reports whether any time in e is earlier than the time at the same index in other.
func (e *envelope) predates(other *envelope) bool {
	for i := range min(len(e.times), len(other.times)) {
		if e.times[i] < other.times[i] {
			return true
		}
	}
	return false
}

// envelope returns the envelope of the line that is being emitted.
func (u *unwrapper) envelope() (e envelope) {
	for layer := u; layer != nil; layer = layer.inner {
		e.add(layer.before)
		e.add(string(layer.json.otherValues))
		e.add(layer.after)
	}
	e.wrapperSize = len(e.text)
	return e
}
