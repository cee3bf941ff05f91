package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/transform"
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
			return nil, readError(err)
		}
		closer = file
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > limit {
		_ = closer.Close()
		return nil, tooLargeError(limit)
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

// DecodeStream decompresses gzip to at most limit bytes, and decodes the text like Decode, but leaves line endings
// unchanged. It returns an error for other compression formats that it recognizes.
//
// The returned encoding is that of the byte-order mark: "UTF-8", "UTF-16", or "" if there is none.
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
	for _, magic := range []string{"PK\x03\x04", "\x28\xb5\x2f\xfd", "\xfd7zX", "BZh9"} {
		if string(head) == magic {
			return nil, "", errors.New("the input is compressed with zip, zstd, xz or bzip2; decompress it first")
		}
	}
	return transform.NewReader(buffered, newDecoder()), markOf(head), nil
}
