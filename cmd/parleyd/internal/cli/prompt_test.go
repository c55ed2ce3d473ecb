package cli

import (
	"io"
	"strings"
	"testing"

	"parley/internal/testing/encodingtest"
)

// A file with a password is read as parley reads it, however it was saved.
func TestNewPasswordFromAFile(t *testing.T) {
	for file, want := range map[string]string{
		"pw": "pw", "\ufeffpw\r\n": "pw", "\xff\xfep\x00w\x00\r\x00\n\x00": "pw",
		"\r\n\npw\nmore\n": "pw", " pw \n": " pw ",
		"p\x00w\x00": "the password has a NUL byte (character 2)",
		"caf\xe9\n":  "the password is not UTF-8: byte 0xe9 (character 4)",
	} {
		got, err := NewPassword(t.Context(), Stdio{strings.NewReader(file), io.Discard, io.Discard}, "ada")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

// A piped password or token may have a byte order mark, CRLF or UTF-16.
func TestPipedInputEncodings(t *testing.T) {
	piped := func(file string) Stdio { return Stdio{strings.NewReader(file), io.Discard, io.Discard} }
	encodingtest.Check(t, "a Tür\n", func(file string) (string, error) {
		return NewPassword(t.Context(), piped(file), "ada")
	})
	const token = "parley://a.example:2056/#AAAAAAAAAAAAAAAAAAAAAAA-_BBBBBBBBBBBBBBBBBBBBBBB.MDEyMzQ1Njc4OWFiY2RlZg\n"
	encodingtest.Check(t, token, func(file string) (string, error) { return ReadToken("-", piped(file)) })
}
