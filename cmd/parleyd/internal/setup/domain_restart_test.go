package setup

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/realnet/web"
)

// Each word is the value of --domain at one start: "-" for none, and after "!" if the start must not request it.
func TestRestartKeepsTheDomain(t *testing.T) {
	for _, c := range []struct {
		isForCreation bool
		starts        string
	}{
		{false, "a.example.com !a.example.com b.example.com !b.example.com"},
		{false, "!- a.example.com !- a.example.com"},
		{true, "!- a.example.com !a.example.com"},
		{true, "!a.example.com !a.example.com b.example.com"}, // a container that an earlier version has created
	} {
		dir := t.TempDir()
		for i, word := range strings.Fields(c.starts) {
			name, isIgnored := strings.CutPrefix(word, "!")
			f := DomainFlags{name: strings.TrimPrefix(name, "-"), IsForCreation: c.isForCreation}
			if err := f.Check(); err != nil {
				t.Fatal(err)
			}
			if err := f.RequestIfChanged(dir, slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
			if got := web.RequestedDomain(dir); (got == "") != isIgnored {
				t.Errorf("%+v: start %d requested %q", c, i+1, got)
			}
			_ = os.Remove(filepath.Join(dir, "domain-request.json")) // as the server does once it is committed
		}
	}
}
