package bootstrapio

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Founders derive the same key from a secret, however each of them saved it.
func TestSecretEncodings(t *testing.T) {
	keyOf := func(file string) string {
		path := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		key, err := readKey(path)
		if err != nil {
			t.Fatalf("%q: %v", file, err)
		}
		return string(key)
	}
	const secret = "0123456789abcdef\n0123456789abcdef\n"
	for name, file := range map[string]string{
		"byte order mark": "\ufeff" + secret,
		"CRLF":            strings.ReplaceAll(secret, "\n", "\r\n"),
		"UTF-16LE":        "\xff\xfe" + strings.Join(strings.Split(secret, ""), "\x00") + "\x00",
		"UTF-16BE":        "\xfe\xff\x00" + strings.Join(strings.Split(secret, ""), "\x00"),
	} {
		if keyOf(file) != keyOf(secret) {
			t.Errorf("%s gives another key", name)
		}
	}
	if keyOf("\x00\xff"+secret) == keyOf("\x00\xfe"+secret) {
		t.Error("two binary secrets give the same key")
	}
}
