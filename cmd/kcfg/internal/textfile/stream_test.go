package textfile

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOpenRejectsAnOversizedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, make([]byte, 10), 0o600))
	_, err := Bytes(path, 10)
	require.NoError(t, err)
	_, err = Open(path, 9)
	require.ErrorContains(t, err, "larger than 9 bytes")
}

func TestTheLimitAppliesAfterDecompression(t *testing.T) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, err := w.Write(make([]byte, MaxFileSize+1))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	text, _, err := DecodeStream(&zipped, MaxFileSize)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, text)
	require.ErrorContains(t, err, "after decompression the input is larger")
}
