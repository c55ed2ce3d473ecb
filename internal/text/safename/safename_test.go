package safename

import (
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
)

var safeNames = map[string]string{
	"Bericht März.pdf": "Bericht März.pdf", "it's.txt": "it's.txt", "console.log": "console.log",
	"../../.ssh/authorized_keys": "_.._.._.ssh_authorized_keys", "/etc/passwd": "_etc_passwd",
	`..\..\a.exe`: "_.._.._a.exe",
	"C:a":         "C_a", "a.txt:stream": "a.txt_stream", ".bashrc": "_.bashrc", " .profile": "_.profile",
	"\u200c.git": "_.git",
	"-rf":        "_-rf", "~": "_~", "": "file", ".": "file", "..": "file", "a.exe. .": "a.exe",
	"NUL": "_NUL", "con.tar.gz": "_con.tar.gz", "com1 .txt": "_com1 .txt", "LPT²": "_LPT²",
	"a\nb\x1b[2J\x00": "a_b_[2J_", "x\u202egnp.exe": "x_gnp.exe", `say "hi"`: "say _hi_", "\xff.txt": "_.txt",
	"." + strings.Repeat("é", 125) + ".txt": "_." + strings.Repeat("é", 124) + "_.txt",
}

// A name that somebody else chose becomes a plain name on every system.
func TestSafeName(t *testing.T) {
	for name, want := range safeNames {
		if got := Sanitize(name); got != want {
			t.Errorf("%q becomes %q, want %q", name, got, want)
		}
	}
}

// No name chooses a path, a hidden file or a device, with or without a number.
func FuzzSafeName(f *testing.F) {
	for name := range safeNames {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		for _, got := range []string{Sanitize(name), Numbered(Sanitize(name), 1000)} {
			isPathOrDevice := !filepath.IsLocal(got) || strings.ContainsAny(got, `/\:`) || windowsDeviceName.MatchString(got)
			hasSafeEnds := got != "" && !strings.ContainsAny(got[:1], ".-") &&
				!strings.ContainsAny(got[len(got)-1:], ". ")
			if isPathOrDevice || !hasSafeEnds || len(got) > maxNameBytes || !utf8.ValidString(got) {
				t.Errorf("%q becomes %q", name, got)
			}
		}
	})
}
