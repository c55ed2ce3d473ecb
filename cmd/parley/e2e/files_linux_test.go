package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// At a terminal, files are sent with Tab's help, shown with their size, and saved where parley was started.
func TestFilesAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.write("my notes.txt", strings.Repeat("x", 1536))
	ada := p.sit("ada")
	ada.see("logged in")
	ada.press("#ops\r")
	ada.see("[#ops] ")
	ada.press("\\upload " + p.path("my") + "\t")
	ada.see(`notes.txt `)
	ada.press("-- look\r")
	ada.see("[file: my notes.txt, 1.5 KiB]")

	cmd := parley(t, filepath.Join(p.dir, "bob"), p.servers.addresses())
	cmd.Dir = p.path("out")
	bob := sitAt(t, cmd)
	bob.see("[file: my notes.txt, 1.5 KiB]")
	bob.press("\\download #ops\r")
	bob.see("Saved as ")
	p.saved("my notes.txt", strings.Repeat("x", 1536))
	p.sit("bob", "download", "#ops", "2", "-o", "-").see("refusing to write a file to the terminal")
}

// A download that cannot be written to its end says so, and leaves nothing.
func TestDownloadOntoFullDisk(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.write("large", strings.Repeat("x", 1<<20))
	p.play([]step{{"ada", 0, "send bob --file $D/large", ""}})
	for shell, want := range map[string]string{
		`ulimit -f 512; exec "$0" "$@"`: "file too large", `exec "$0" "$@" -o - >/dev/full`: "no space left",
	} {
		plain := parley(t, filepath.Join(p.dir, "bob"), p.servers.addresses())
		cmd := exec.Command("sh", "-c", shell, plain.Path, "download", "ada", "1", "--timeout", "5m")
		cmd.Env = plain.Env
		cmd.Dir = p.path("out")
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != exit.IO ||
			!strings.Contains(string(out), want) {
			t.Errorf("%s: %v: %s", shell, cmd.ProcessState, out)
		}
	}
	p.saved()
}
