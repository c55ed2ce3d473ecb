package verbs

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/spf13/pflag"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"parley/internal/terminal/app"
	"parley/internal/terminal/textinput"
	"parley/internal/testing/encodingtest"
)

// formats are the ways in which people's programs write the same text.
func formats(t *testing.T, text string) map[string]string {
	t.Helper()
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	list := map[string]string{
		"as it is": text, "without its last end of line": strings.TrimSuffix(text, "\n"),
		"CRLF": windows, "byte-order mark": "\ufeff" + text, "byte-order mark and CRLF": "\ufeff" + windows,
	}
	for name, e := range map[string]encoding.Encoding{
		"UTF-16, little end first": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16, big end first":    unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		s, err := e.NewEncoder().String(windows)
		if err != nil {
			t.Fatal(err)
		}
		list[name] = s
	}
	return list
}

// Messages, passwords and the configuration are the same, whoever wrote the file.
func TestTextFormats(t *testing.T) {
	const message = "ïé 世界 👋\n\tnext\n"
	for name, text := range formats(t, message) {
		for how, r := range map[string]io.Reader{
			"at once": strings.NewReader(text), "byte by byte": iotest.OneByteReader(strings.NewReader(text)),
		} {
			if got, err := textinput.NewReader(r).All(); got != strings.TrimSuffix(message, "\n") || err != nil {
				t.Errorf("%s, %s: %q, %v", name, how, got, err)
			}
		}
	}
	path := filepath.Join(t.TempDir(), "file")
	for name, text := range formats(t, "\ngrüße\n\nb\n") {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p := &passwords{app: &app.App{}, file: path}
		first, err1 := p.next(t.Context(), "", false)
		second, err2 := p.next(t.Context(), "", true)
		if first != "grüße" || second != "b" || err1 != nil || err2 != nil {
			t.Errorf("%s: passwords %q, %q, %v, %v", name, first, second, err1, err2)
		}
		if third, err := p.next(t.Context(), "", false); err == nil {
			t.Errorf("%s: a third password: %q", name, third)
		}
	}
	const config = "# mine\n\n timeout = 5s \t\ncolor='never'\n"
	saved := formats(t, config)
	saved["CR"] = strings.ReplaceAll(config, "\n", "\r")
	for name, text := range saved {
		home := t.TempDir()
		if err := os.WriteFile(filepath.Join(home, "config"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		a := &app.App{Getenv: func(key string) string { return map[string]string{"PARLEY_HOME": home}[key] }}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		a.Settings.Flags(flags)
		err := a.Configure(flags)
		if got := flags.Lookup("timeout").Value.String() + " " + flags.Lookup("color").Value.String(); err != nil ||
			got != "5s never" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// A password file in UTF-16 without a byte order mark is rejected with the cause, and the other forms are read.
func TestPasswordFileEncodings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	encodingtest.Check(t, "grüße\n", func(file string) (string, error) {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		return (&passwords{app: &app.App{}, file: path}).next(t.Context(), "", false)
	})
}
