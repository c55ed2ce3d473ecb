package e2e

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/internal/hinttest"
	"parley/cmd/parley/internal/verbs"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/profile"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// runWith runs parley in this process, and gives all that it prints.
func runWith(t *testing.T, env map[string]string, code int, args []string) string {
	t.Helper()
	var out, errs strings.Builder
	a := &app.App{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errs,
		Getenv: func(key string) string { return env[key] }, Dial: app.Dial}
	if got := verbs.Run(t.Context(), a, args); got != code {
		t.Fatalf("parley %q: exit %d, want %d\n%s%s", args, got, code, &out, &errs)
	}
	return out.String() + errs.String()
}

// Each hint works as it is printed, also for who has given --profile and --server. The rows build on each other.
func TestHintsWork(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	cluster, err := startServers(t, dir, 1, true, nil)
	ok(t, err)
	t.Cleanup(cluster.stop)
	env := map[string]string{"PARLEY_HOME": filepath.Join(dir, "home")}
	as := func(name string, code int, line string) string {
		t.Helper()
		return runWith(t, env, code,
			append([]string{"--profile", name, "--server", joinServers(cluster.addresses()), "--timeout", "5m"},
				strings.Fields(line)...))
	}
	for _, step := range [][2]string{
		{"bob", "signup bob"}, {"bob", "room create ops"}, {"bob", "send #ops hello"}, {"eve", "signup eve"},
	} {
		as(step[0], 0, step[1])
	}
	for _, c := range []struct {
		profile, trouble string
		code             int
		hint, gives      string
		mended           bool // the first command works afterwards
	}{
		{"ada", "list", exit.Refused, "parley signup .* to", "Signup successful", true},
		{"ada", "send nobody hi", exit.NoSuch, "parley list .* to", "bob", false},
		{"ada", "send #nowhere hi", exit.NoSuch, "parley room list .* to", "#ops", false},
		{"ada", "send #ops hi", exit.Refused, "parley room join .* to", "#ops", true},
		{"ada", "room topic #ops mine", exit.Refused, "parley room members .* to", "bob", false},
		{"ada", "edit #ops 2 mine", exit.Refused, "parley history .* to", "hello", false},
		{"ada", "send #ops $HOME `is` it's -", exit.Usage, "parley send", "", false},
		{"ada", "send #ops -h", exit.OK, "parley send --profile .* sends", "", false},
		{"eve", "room create ops", exit.NameTaken, "parley room join .* to", "#ops", false},
		{"eve", "room leave #ops", exit.OK, "", "", false},
		{"eve", "join #ops", exit.Data, "parley room join", "#ops", false},
		{"ada", "block bob", exit.OK, "", "", false},
		{"ada", "send bob hi", exit.Refused, "parley unblock .* to", "bob", true},
		{"eve", "login carl", exit.Refused, "parley logout .* first", "", false},
		{"eve", "signup eve", exit.NameTaken, "parley login .* if", "Login successful", false},
		{"phone", "login ada", exit.SignedInElsewhere, "parley login .* to", "Login successful", false},
		{"ada", "send bob again", exit.Refused, "parley login .* to", "Login successful", true},
	} {
		printed := as(c.profile, c.code, c.trouble)
		if c.hint == "" {
			continue
		}
		args := hinttest.Command(t, printed, c.hint, map[string]string{"NAME": "ada"})
		if got := runWith(t, env, 0, append([]string{"--timeout", "5m"}, args...)); !strings.Contains(got, c.gives) {
			t.Errorf("after %s, parley %q prints:\n%s", c.trouble, args, got)
		}
		if c.mended {
			as(c.profile, 0, c.trouble)
		}
	}
	if got := as("bob", 0, "history #ops"); !strings.Contains(got, "$HOME `is` it's -\n") ||
		!strings.Contains(got, " -h\n") {
		t.Errorf("the hints have sent other texts:\n%s", got)
	}
	cluster.stop()
	if got := as("bob", exit.NotApplied, "status"); strings.Contains(got, "parleyd dev") {
		t.Errorf("who has a cluster is told to begin another:\n%s", got)
	}
}

// shortQueue is a server that was rolled back, and only detects that its queue is shorter than the inbox.
type shortQueue struct{ app.Link }

func (l shortQueue) Watch(ctx context.Context, from client.WatchFrom) (app.Feed, error) {
	if !from.Cursor {
		return nil, &client.FeedEndedError{Why: replica.OtherHistory}
	}
	return l.Link.Watch(ctx, from)
}

// A profile goes on by itself when its place in the feed is gone: no command could mend its inbox.
func TestReadGoesOnBehindAShortQueue(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "read")
	p.as("ada", 0, "send bob new")
	p.wrap = func(l app.Link) app.Link { return shortQueue{l} }
	if got, said := p.as("bob", 0, "read"); !strings.Contains(got, "R[ada] new") ||
		!strings.Contains(said, "was rolled back") {
		t.Errorf("read printed:\n%s%s", got, said)
	}
}

// The hint about a directory that others can read closes it, whatever its name.
func TestChmodHintWorks(t *testing.T) {
	t.Parallel()
	home := filepath.Join(t.TempDir(), "ada's home")
	ok(t, errors.Join(os.Mkdir(home, 0o700), os.Chmod(home, 0o755)))
	env := map[string]string{"PARLEY_HOME": home}
	ok(t, exec.Command("chmod",
		hinttest.Command(t, runWith(t, env, exit.Config, []string{"list"}), "chmod", nil)...).Run())
	runWith(t, env, exit.Refused, []string{"list"}) // not logged in
}

// A bad value is blamed on the place that has it.
func TestBadSettingNamesItsOrigin(t *testing.T) {
	t.Parallel()
	env := map[string]string{"PARLEY_HOME": t.TempDir()}
	dirs, err := profile.FindDirs(func(key string) string { return env[key] })
	ok(t, err)
	ok(t, os.MkdirAll(filepath.Dir(dirs.ConfigFile()), 0o700))
	blames := func(origin string, args ...string) {
		t.Helper()
		if got := runWith(t, env, exit.Config, append(args, "version")); !strings.HasPrefix(got, "parley: "+origin) {
			t.Errorf("want %s to be named:\n%s", origin, got)
		}
	}
	for _, line := range []string{"color = red", "timeout = 0s", "notify = loud", "profile = /", "server = a:b:c"} {
		ok(t, os.WriteFile(dirs.ConfigFile(), []byte(line), 0o600))
		blames(dirs.ConfigFile() + ": " + strings.Fields(line)[0])
	}
	env["PARLEY_SERVER"] = "a:b:c"
	blames("PARLEY_SERVER: ")
	blames("--server: ", "--server", "a:b:c")
}
