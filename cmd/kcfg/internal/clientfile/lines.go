package clientfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// maxLine bounds the memory for one line of a log. A longer line is skipped, or is an error if it starts a configuration.
const maxLine = 8 << 20

// readLog streams a decoded log through the unwrap, recognize and validate stages.
func readLog(in io.Reader, o Options) (*File, error) {
	r := newRecognizer(o)
	u := newUnwrapper(r.readLine, maxWrappers)
	r.unwrapper = u
	scanner := bufio.NewScanner(in)
	scanner.Buffer(make([]byte, 64<<10), maxLine)
	scanner.Split(new(lineSplitter).split)
	inLongLine := false
	for r.err == nil && scanner.Scan() {
		chunk := strings.ReplaceAll(scanner.Text(), "\r\n", "\n")
		chunk = strings.ReplaceAll(chunk, "\r", "\n")
		if inLongLine || len(chunk) == maxLine && !strings.Contains(chunk, "\n") {
			part, _, ended := strings.Cut(chunk, "\n")
			if strings.Contains(part, javaHeading) || strings.Contains(part, librdkafkaHeading) {
				return nil, fmt.Errorf("line %d is longer than the limit of %d MiB; split it, for JSON with \"jq .\"", r.line, maxLine>>20)
			}
			inLongLine = !ended
			chunk = chunk[len(part):]
		}
		for line := range strings.Lines(chunk) {
			line, ended := strings.CutSuffix(line, "\n")
			if textfile.IsUTF16(line) {
				return nil, fmt.Errorf("line %d: %w", r.line, textfile.ErrUTF16)
			}
			if line != "" {
				u.unwrapLine("", line)
			}
			if ended {
				r.line++
			}
		}
	}
	if err := scanner.Err(); err != nil {
		return nil, err
	}
	u.flush()
	return r.finish()
}

// lineSplitter splits the input into chunks of many complete lines, which avoids an allocation per line. It
// returns an oversized line in parts that overlap, so that no heading is lost between two parts.
type lineSplitter struct {
	searched int // bytes known to contain no line end
}

func (s *lineSplitter) split(data []byte, atEOF bool) (advance int, token []byte, err error) {
	if len(data) == 0 {
		return 0, nil, nil
	}
	from := s.searched
	s.searched = 0
	if atEOF {
		return len(data), data, nil
	}
	// A final CR may be the first half of CRLF.
	if i := bytes.LastIndexAny(bytes.TrimSuffix(data[from:], []byte("\r")), "\r\n"); i >= 0 {
		return from + i + 1, data[:from+i+1], nil
	}
	if len(data) == maxLine {
		return maxLine - len(librdkafkaHeading), data, nil
	}
	s.searched = len(data) - 1
	return 0, nil, nil
}
