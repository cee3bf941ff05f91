// Package textfile reads files as people and their editors save them. Errors hold nothing of the
// content, which may be a password.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Small is the limit for files that people write.
const Small = 1 << 20

// Bytes reads a file of at most so many bytes; - is standard input.
func Bytes(path string, most int64) ([]byte, error) {
	in, err := Open(path, most)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	b, err := io.ReadAll(in)
	return b, unreadable(path, err)
}

// unreadable names the file once, and in quotes.
func unreadable(path string, err error) error {
	if err == nil {
		return nil
	}
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		err = p.Err
	}
	return fmt.Errorf("unable to read %s: %w", strconv.Quote(path), err)
}

// Read returns the text of a small file.
func Read(path string) (string, error) {
	b, err := Bytes(path, Small)
	text, _ := Decode(b)
	return text, err
}

// Decode returns a text in UTF-8, UTF-16 or Latin-1 with Unix line ends, and the encoding that its
// byte-order mark names, if it has one.
func Decode(b []byte) (text, mark string) {
	if rest, ok := bytes.CutPrefix(b, []byte("\ufeff")); ok {
		b, mark = rest, "UTF-8"
	}
	var units []uint16
	switch order := map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian}[string(b[:min(2, len(b))])]; {
	case order != nil:
		for b, mark = b[2:], "UTF-16"; len(b) >= 2; b = b[2:] {
			units = append(units, order.Uint16(b))
		}
	case utf8.Valid(b):
		text = string(b)
	default:
		for _, c := range b {
			units = append(units, uint16(c))
		}
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text + string(utf16.Decode(units))), mark
}
