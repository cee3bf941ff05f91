package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf16"
	"unicode/utf8"
)

// Open opens a file, or standard input for "-". It rejects a regular file that exceeds the limit without
// reading it. Reading from a pipe fails as soon as the input exceeds the limit.
func Open(path string, limit int64) (io.ReadCloser, error) {
	file := os.Stdin
	var closer io.Closer = io.NopCloser(file)
	if path != "-" {
		var err error
		file, err = os.Open(path)
		if err != nil {
			return nil, readError(path, err)
		}
		closer = file
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > limit {
		_ = closer.Close()
		return nil, readError(path, tooLargeError(limit))
	}
	return struct {
		io.Reader
		io.Closer
	}{&limitedReader{file, limit, tooLargeError(limit)}, closer}, nil
}

func tooLargeError(limit int64) error {
	return fmt.Errorf("the input is larger than %d bytes (the limit is %d MiB)", limit, limit>>20)
}

// limitedReader fails at the limit, where io.LimitedReader would silently truncate.
type limitedReader struct {
	in        io.Reader
	remaining int64
	err       error
}

func (r *limitedReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	r.remaining -= int64(n)
	if r.remaining < 0 {
		return 0, r.err
	}
	return n, err
}

// DecodeStream decompresses gzip to at most limit bytes, removes a byte-order mark, and converts UTF-16 to
// UTF-8. Unlike Decode, it detects UTF-16 without a byte-order mark, and leaves Latin-1 and line endings
// unchanged. It returns an error for other compression formats that it recognizes.
//
// The returned encoding is "UTF-16" for converted input, "UTF-8" if the input began with a UTF-8 byte-order
// mark, and otherwise "".
func DecodeStream(in io.Reader, limit int64) (text io.Reader, encoding string, err error) {
	buffered := bufio.NewReader(in)
	head, err := buffered.Peek(4)
	if bytes.HasPrefix(head, []byte("\x1f\x8b")) {
		unzipped, zipErr := gzip.NewReader(buffered)
		if zipErr != nil {
			return nil, "", fmt.Errorf("unable to decompress the input: %w", zipErr)
		}
		buffered = bufio.NewReader(&limitedReader{unzipped, limit, fmt.Errorf("after decompression %w", tooLargeError(limit))})
		head, err = buffered.Peek(4)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, "", err
	}
	skipPrefix := func(mark string) bool {
		found := bytes.HasPrefix(head, []byte(mark))
		if found {
			_, _ = buffered.Discard(len(mark)) // already buffered
		}
		return found
	}
	// Without a byte-order mark, detect UTF-16 by the zero bytes in ASCII characters.
	zerosAt := func(i int) bool { return len(head) == 4 && head[i] == 0 && head[i+2] == 0 && head[1-i] != 0 }
	switch {
	case skipPrefix("\ufeff"):
		return buffered, "UTF-8", nil
	case skipPrefix("\xff\xfe") || zerosAt(1):
		return &utf16Reader{in: buffered, order: binary.LittleEndian}, "UTF-16", nil
	case skipPrefix("\xfe\xff") || zerosAt(0):
		return &utf16Reader{in: buffered, order: binary.BigEndian}, "UTF-16", nil
	case skipPrefix("PK\x03\x04") || skipPrefix("\x28\xb5\x2f\xfd") || skipPrefix("\xfd7zX") || skipPrefix("BZh9"):
		return nil, "", errors.New("the input is compressed with zip, zstd, xz or bzip2; decompress it first")
	}
	return buffered, "", nil
}

// utf16Reader converts a UTF-16 stream to UTF-8.
type utf16Reader struct {
	in        *bufio.Reader
	order     binary.ByteOrder
	surrogate rune // the first half of a surrogate pair
	decoded   []byte
	err       error
}

func (r *utf16Reader) Read(p []byte) (int, error) {
	for len(r.decoded) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		r.fill()
	}
	n := copy(p, r.decoded)
	r.decoded = r.decoded[n:]
	return n, nil
}

// fill reads the next buffer of input and converts it into r.decoded.
func (r *utf16Reader) fill() {
	raw, err := r.in.Peek(r.in.Size())
	decoded := make([]byte, 0, len(raw)/2)
	for i := 0; i+1 < len(raw); i += 2 {
		char := rune(r.order.Uint16(raw[i:]))
		if char >= 0xd800 && char < 0xdc00 {
			r.surrogate = char
			continue
		}
		if utf16.IsSurrogate(char) {
			char = utf16.DecodeRune(r.surrogate, char)
		}
		decoded = utf8.AppendRune(decoded, char)
	}
	_, _ = r.in.Discard(len(raw)) // already buffered
	r.decoded = decoded
	r.err = err
}
