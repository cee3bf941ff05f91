package kafkatest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fakeMaven puts a fake mvn in PATH. It runs one line of shell, in which $out is the output directory.
func fakeMaven(t *testing.T, line string) {
	t.Helper()
	if _, err := exec.LookPath("/bin/sh"); err != nil {
		t.Skip("needs /bin/sh to run a fake Maven")
	}
	bin := t.TempDir()
	script := "#!/bin/sh\nfor arg; do case $arg in -DoutputDirectory=*) out=${arg#*=};; esac; done\n" + line + "\n"
	require.NoError(t, os.WriteFile(filepath.Join(bin, "mvn"), []byte(script), 0o700))
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

// twoJars returns a directory with two jars, and their checksums.
func twoJars(t *testing.T) (dir string, sums map[string]string) {
	t.Helper()
	dir = t.TempDir()
	sums = make(map[string]string)
	for _, name := range []string{"a.jar", "b.jar"} {
		writeFile(t, dir, name, name)
		sums[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	}
	return dir, sums
}

func TestJarsAreFetchedOnceAndVerifiedAtEachStart(t *testing.T) {
	source, sums := twoJars(t)
	fakeMaven(t, `cp -r "`+source+`" "$out"`)
	cache := filepath.Join(t.TempDir(), "cache")
	dir, err := ensureJars(t.Context(), cache, "1.2.3", sums)
	require.NoError(t, err)
	assert.Equal(t, dir+"/a.jar:"+dir+"/b.jar", classpath(dir, sums))

	fakeMaven(t, "echo fetched again; exit 1")
	_, err = ensureJars(t.Context(), cache, "1.2.3", sums)
	require.NoError(t, err)
	writeFile(t, dir, "a.jar", "changed in the cache")
	_, err = ensureJars(t.Context(), cache, "1.2.3", sums)
	require.ErrorContains(t, err, "a.jar has the checksum")
	writeFile(t, dir, "c.jar", "added to the cache")
	_, err = ensureJars(t.Context(), cache, "1.2.3", sums)
	require.ErrorContains(t, err, "remove the directory")
}

func TestJarsThatCannotBeVerifiedAreNotCached(t *testing.T) {
	source, sums := twoJars(t)
	writeFile(t, source, "b.jar", "not what it was")
	for want, line := range map[string]string{
		"b.jar has the checksum": `cp -r "` + source + `" "$out"`,
		"no such artifact":       "echo no such artifact; exit 1",
	} {
		fakeMaven(t, line)
		cache := t.TempDir()
		_, err := ensureJars(t.Context(), cache, "1.2.3", sums)
		require.ErrorContains(t, err, want)
		require.NoDirExists(t, filepath.Join(cache, "1.2.3"))
	}
}

func TestAMissingToolIsNamed(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, err := ensureJars(t.Context(), t.TempDir(), "1.2.3", nil)
	require.ErrorContains(t, err, "Maven")
	t.Setenv("JAVA_HOME", "")
	_, err = Start(t.Context(), Options{})
	require.ErrorContains(t, err, "Java 17")
	_, err = Start(t.Context(), Options{Version: "0.8.2"})
	require.ErrorContains(t, err, `no checksums for Kafka "0.8.2"`)
}

func TestRequestedVersionReadsTheEnvironment(t *testing.T) {
	for _, tt := range []struct{ version, require, want string }{
		{"", "", ""},
		{"", "0", ""},
		{"", "1", DefaultVersion},
		{"3.9.2", "", "3.9.2"},
		{"3.9.2", "1", "3.9.2"},
	} {
		t.Setenv("KCFG_KAFKA", tt.version)
		t.Setenv("REQUIRE_KAFKA", tt.require)
		version, requested := RequestedVersion()
		assert.Equal(t, tt.want, version)
		assert.Equal(t, tt.want != "", requested)
	}
}
