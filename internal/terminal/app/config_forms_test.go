package app

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/internal/testing/encodingtest"
)

// In the config file the case of a flag does not count, and a comment may follow any value but a path.
func TestConfigWithCapitalsAndComments(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(
		path, []byte("\ufeffTIMEOUT = '20s' # slow line\r\npassword-file = a #1\r\n"), 0o600,
	); err != nil {
		t.Fatal(err)
	}
	want := []configLine{{"timeout", "20s"}, {"password-file", "a #1"}}
	if got, err := readConfig(path); !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// The config file may have a byte order mark, CRLF or UTF-16.
func TestConfigEncodings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	encodingtest.Check(t, "timeout = 1m\nprofile = work\n", func(file string) ([]configLine, error) {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		return readConfig(path)
	})
}
