package released

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// answer is what a script sees of one command.
type answer struct {
	command string
	code    int
	objects []map[string]any
}

// Scripts get the same answers from today's parley and today's servers, in every pairing with the released ones: the same exit
// codes, and JSON objects with at least the same fields.
func TestReleasedScripts(t *testing.T) {
	old := released(t)
	promised(t, programsWork)
	want := script(t, old, old)
	for name, pair := range map[string][2]binaries{
		"released parley, today's servers": {old, today},
		"today's parley, released servers": {today, old},
		"today's parley, today's servers":  {today, today},
	} {
		t.Run(name, func(t *testing.T) {
			answers := script(t, pair[0], pair[1])
			for i, got := range answers[:min(len(answers), len(want))] {
				if got.code != want[i].code || len(got.objects) != len(want[i].objects) {
					t.Errorf("%s: exit code %d and %v\nwant %d and %v", got.command, got.code, got.objects, want[i].code, want[i].objects)
					continue
				}
				for j, object := range want[i].objects {
					if lost := missing(got.objects[j], object); len(lost) > 0 {
						t.Errorf("%s: object %d is %v\nwant %v", got.command, j+1, got.objects[j], lost)
					}
				}
			}
		})
	}
}

// missing gives the fields of an object that another one lacks or has with another value. Texts for people may change; times
// and what is drawn at random differ in any case.
func missing(in, want map[string]any) map[string]any {
	lost := maps.Clone(want)
	maps.DeleteFunc(lost, func(name string, value any) bool {
		got, there := in[name]
		switch name {
		case "msg", "hint", "at", "chain", "device", "pos", "applied", "term", "server", "version":
			return there
		case "queued": // the released version also counts what one wrote oneself, and what was read a moment ago
			queued, _ := got.(float64) // 0 is left out
			return queued <= 3         // the script's messages
		}
		return there && got == value
	})
	return lost
}

// script has people do all that parley offers, on a new cluster.
func script(t *testing.T, parley, parleyd binaries) (answers []answer) {
	s := found(t, parleyd, 1, "init")
	s.start(0, parleyd)
	s.leader(parleyd)
	dir := t.TempDir()
	password := filepath.Join(dir, "password")
	if err := os.WriteFile(password, []byte("correct horse\nbattery staple\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	who := func(name string) person {
		return person{t: t, version: parley, home: filepath.Join(dir, name), servers: s.addresses}
	}
	first := 0.0 // a uid is a position in the log, so it is compared by its distance from the first one
	do := func(line string) {
		name, args, _ := strings.Cut(line, " ")
		cmd := who(name).command(append(strings.Fields(args), "--json")...)
		cmd.Env = append(cmd.Env, "PARLEY_PASSWORD_FILE="+password)
		r := finish(t, cmd)
		objects := objectsOf(t, r.out)
		for _, object := range objects {
			if uid, ok := object["uid"].(float64); ok {
				first = cmp.Or(first, uid)
				object["uid"] = uid - first
			}
		}
		answers = append(answers, answer{line, r.code, objects})
	}
	for _, line := range []string{
		"ada signup ada --label desk", "bob signup bob --label desk", "cleo signup ada", "cleo whoami", "cleo login nobody",
		"ada send bob one", "ada send bob two --reply 1", "ada send nobody one", "ada send", "ada no-such-command",
		"bob list", "bob list a", "bob read", "bob read", "bob send ada three", "bob history ada", "bob history ada --limit 1",
		"bob outbox", "bob outbox retry", "bob outbox void", "bob whoami", "bob status", "bob version",
	} {
		do(line)
	}
	answers = append(answers, watch(t, who("ada"), 3))
	for _, line := range []string{
		"ada whoami", "ada passwd", "bob logout", "bob whoami", "bob login bob --label desk", "bob history ada",
		"bob delete-account --yes", "ada send bob four", "ada list",
	} {
		do(line)
	}
	s.end(0, syscall.SIGTERM)
	do("ada send bob five --timeout 1s")
	if last := len(answers) - 1; parley != today && answers[last].code == 75 {
		t.Log("the last two commands are not compared: the released client's time ended while it dialled")
		return answers[:last]
	}
	do("ada outbox")
	return answers
}

// watch runs parley watch until it has printed n objects, and interrupts it.
func watch(t *testing.T, p person, n int) answer {
	t.Helper()
	cmd := p.command("watch")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for lines := bufio.NewScanner(out); n > 0 && lines.Scan(); n-- {
		fmt.Fprintln(&text, lines.Text())
	}
	_ = cmd.Process.Signal(os.Interrupt) // if it has ended, the exit code shows it
	_ = cmd.Wait()
	return answer{"ada watch", cmd.ProcessState.ExitCode(), objectsOf(t, text.String())}
}

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]+) {2,}`)
	flagLine    = regexp.MustCompile(`(?m)^ +(?:-[a-z], )?(--?[a-z][a-z-]+)`)
)

// Every command and flag that the released help shows is still there.
func TestReleasedCommandsAndFlags(t *testing.T) {
	old := released(t)
	promised(t, programsWork)
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", dir+string(filepath.Separator), "../../cmd/...").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	seen := 0
	var compare func(name string, path ...string)
	compare = func(name string, path ...string) {
		help := func(b binaries) string {
			r := finish(t, exec.Command(filepath.Join(string(b), name), append(path, "--help")...))
			return r.out + r.errors
		}
		was, is := help(old), help(binaries(dir))
		for _, m := range flagLine.FindAllStringSubmatch(was, -1) {
			if seen++; !regexp.MustCompile(m[1] + `\b[^-]`).MatchString(is) {
				t.Errorf("%s %s has no flag %s any more", name, strings.Join(path, " "), m[1])
			}
		}
		_, commands, _ := strings.Cut(was, "Available Commands:\n")
		commands, _, _ = strings.Cut(commands, "\n\n")
		for _, m := range commandLine.FindAllStringSubmatch(commands, -1) {
			if seen++; !regexp.MustCompile(`(?m)^  ` + m[1] + ` `).MatchString(is) {
				t.Errorf("%s %s has no command %s any more", name, strings.Join(path, " "), m[1])
				continue
			}
			compare(name, append(path[:len(path):len(path)], m[1])...)
		}
	}
	for _, name := range []string{"parley", "parleyd", "parleysim", "parleybench"} {
		compare(name)
	}
	if seen < 100 {
		t.Errorf("the released help shows %d commands and flags: is it read rightly?", seen)
	}
}
