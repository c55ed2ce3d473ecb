package textio

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"
)

const (
	noCode = "parley://a.example:2056/#AAAAAAAAAAAAAAAAAAAAAAA-_BBBBBBBBBBBBBBBBBBBBBBB"
	invite = noCode + ".MDEyMzQ1Njc4OWFiY2RlZg"
)

var tokens = []string{invite, noCode, "https://chat.example/join#MDEyMzQ1Njc4OWFiY2RlZg", "https://chat.example/join"}

func wrap(text string, width int, between string) string {
	var lines []string
	for line := range slices.Chunk([]byte(text), width) {
		lines = append(lines, string(line))
	}
	return strings.Join(lines, between)
}

// From a pipe, Token takes the lines of the token and leaves the password behind it.
func TestTokenLeavesThePassword(t *testing.T) {
	t.Parallel()
	for _, token := range tokens {
		for width := 5; width <= len(token); width++ {
			for _, text := range []string{wrap(token, width, "\n"),
				"\n> Hello\n> " + wrap(token, width, "\r\n> ") + "\n>\n> Ada", wrap("<"+token+">.", width, "\n")} {
				in := NewReader(strings.NewReader(text + "\nsecret\n"))
				got, err := in.Token(io.Discard, "")
				if password, _ := in.Password(); got != token || password != "secret" {
					t.Fatalf("%q is read as %q, %v, and then %q", text, got, err, password)
				}
			}
		}
	}
}

// Token does not wait for the end of a pipe that stays open.
func TestTokenFromAnOpenPipe(t *testing.T) {
	t.Parallel()
	for _, text := range []string{invite, noCode, "nonsense"} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		defer w.Close()
		_, _ = w.WriteString(text + "\n")
		if got, err := NewReader(r).Token(io.Discard, ""); got != text {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}
