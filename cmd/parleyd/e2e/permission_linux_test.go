package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
)

// As with sudo -u in a home directory: each command that takes a path says that its user may not enter
// the current directory.
func TestHintsInAFolderOfAnotherUser(t *testing.T) {
	tier.Nightly(t, "disks")
	dir, program := shared(t)
	data := filepath.Join(dir, "n1")
	home := filepath.Join(dir, "home")
	wantNil(t, errors.Join(os.Mkdir(home, 0o700), os.Mkdir(data, 0o700), os.Chown(data, nobody, nobody)))
	s := serversIn(t, data)
	says(t, cli.ExitOK, "", "init", "--name", "n1", "--data", data, "--peers", "n1="+s.Addresses[0])
	s.Launch(0, as(nobody, program, "serve", "--data", data, "--ballast", "0", "--web", "off"))
	s.leader()
	t.Chdir(home)
	fails := func(line, want string) {
		line = strings.NewReplacer("DIR", data, "HOME", home).Replace(line)
		if out, err := as(nobody, program, strings.Fields(line)...).CombinedOutput(); err == nil ||
			!strings.Contains(string(out), want) {
			t.Errorf("%s: %v, want %q in: %s", line, err, want, out)
		}
	}
	for _, line := range []string{"export FILE --data DIR", "backup create FILE --data DIR", "backup verify FILE",
		"import slack FILE --data DIR",
		"files import FILE --data DIR", "invite server --token-file FILE --data DIR",
		"retention off --record FILE --data DIR"} {
		fails(strings.Replace(line, "FILE", "file", 1), "cannot access the current directory")
		fails(strings.Replace(line, "FILE", "HOME/file", 1), "cannot access that path")
	}
	fails("serve --data n1", "cannot access the current directory")
}
