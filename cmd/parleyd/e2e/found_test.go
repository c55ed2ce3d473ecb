package e2e

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// founders are servers that all run parleyd found.
type founders struct {
	*servers
	secret string
}

func newFounders(t *testing.T, n int) founders {
	var dirs []string
	for range n {
		dirs = append(dirs, filepath.Join(t.TempDir(), "server"))
	}
	s := serversIn(t, dirs...)
	return founders{s, mountedSecret(t, strings.Repeat("a", 32))}
}

// mountedSecret returns a link to a read-only file that others can read.
func mountedSecret(t *testing.T, text string) string {
	link := filepath.Join(t.TempDir(), "secret")
	if err := errors.Join(
		os.WriteFile(link+".data", []byte(text+"\n"), 0o444), os.Symlink("secret.data", link),
	); err != nil {
		t.Fatal(err)
	}
	return link
}

// restart starts a founder with an empty log.
func (f founders) restart(i int, flags ...string) {
	if f.Servers[i].Running() {
		f.Kill(i)
	}
	f.Servers[i] = nil
	f.Launch(i,
		parleyd(append([]string{"found", "--founders", strings.Join(f.Addresses, ","), "--advertise", f.Addresses[i],
			"--secret-file", f.secret, "--data", f.Dirs[i], "--ballast", "0", "--metrics", "off", "--no-search"},
			flags...)...))
}

// openToGroup does what fsGroup does to a volume.
func openToGroup(t *testing.T, dir string) {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chmod(path, 0o770))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// One secret founds a cluster once all agree. After that an empty founder waits, also alone, until a token replaces it.
func TestFoundFromOneSecret(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := newFounders(t, 3)
	f.restart(0)
	f.restart(1)
	f.restart(2, "--secret-file", mountedSecret(t, strings.Repeat("b", 32)))
	f.AwaitText(0, "a different founding secret")
	f.restart(2, "--founders", realnettest.FreeAddresses(t, 1)[0])
	f.AwaitText(0, "start all with the same list")
	f.restart(2)
	f.vote(0, 1, 2)

	f.KillAll()
	f.Dirs[0] = t.TempDir()
	f.restart(0)
	f.AwaitText(0, "every founder must confirm")
	openToGroup(t, f.Dirs[1])
	f.restart(1)
	f.restart(2, "--secret-file", "")
	f.AwaitText(0, "invite server --instead-of n1")
	f.AwaitText(1, "server started")
	if info, err := os.Stat(f.Dirs[1]); err != nil || info.Mode().Perm() != 0o700 ||
		cli.Exists(f.Dirs[1], "founding.json") {
		t.Errorf("the directory is open to others, or still has the record of the founding: %v", err)
	}
	token := f.on(1, "invite", "server", "--instead-of", "n1")
	operatorCLI{t: t, dir: f.Dirs[1], stdin: token}.sees("found join", cli.ExitConfig, "no server is waiting to join")
	operatorCLI{t: t, dir: f.Dirs[0], stdin: token}.sees("found join", cli.ExitOK, "Joined as n4")
	f.vote(1, 2, 0)

	for keep, want := range map[string]string{
		f.Addresses[0]: "members remove n2 n3", strings.Join(f.Addresses, ","): "no voter would be stopped",
	} {
		if _, out, errs := outcome(t, "found", "check", "--keep", keep); !strings.Contains(out+errs, want) {
			t.Errorf("a check of %s says %s%s", keep, out, errs)
		}
	}
}

// One founder and five become a cluster, although each is killed as soon as it has written anything of it.
func TestFoundersSurviveKills(t *testing.T) {
	tier.Nightly(t, "servers")
	for _, all := range [][]int{{0}, {0, 1, 2, 3, 4}} {
		f := newFounders(t, len(all))
		for i := range all {
			f.restart(i)
		}
		for i := range all {
			realnettest.Until(t, "the founding to begin", func() bool {
				record, _ := os.ReadFile(filepath.Join(f.Dirs[0], "founding.json"))
				return strings.Contains(string(record), `"Cluster":"parley`) || cli.Exists(f.Dirs[0], "node.json")
			})
			f.restart(i)
		}
		f.vote(all...)
	}
}

// Without its secret a single founder waits. It stops when it is told to.
func TestFounderWaitsForItsSecret(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := newFounders(t, 1)
	f.restart(0, "--secret-file", f.secret+".missing")
	f.AwaitText(0, "is missing")
	f.Signal(0, syscall.SIGTERM)
	if code := f.Wait(0); code != cli.ExitOK || cli.Exists(f.Dirs[0], "node.json") {
		t.Errorf("it ends with %d, or has made a server", code)
	}
}

// Bad flags, secrets and directories are refused at once.
func TestFoundRefusesBadInput(t *testing.T) {
	own := realnettest.FreeAddresses(t, 1)[0]
	o := operatorCLI{t: t, dir: t.TempDir()}
	found := "found --metrics off --advertise " + own + " --founders "
	o.sees("found", cli.ExitUsage, "requires --founders")
	o.sees(found+"127.0.0.1:1", cli.ExitUsage, "is not listed in --founders")
	o.sees(found+own+","+own, cli.ExitUsage, "both have address")
	o.sees(found+own+",nowhere", cli.ExitUsage, "is not a valid address")
	o.sees(found+own+" --secret-file "+mountedSecret(t, "short"), cli.ExitConfig, "needs at least 32")
	o.sees(found+own+" --secret-file "+o.dir, cli.ExitConfig, "not a regular file")
	if err := os.Mkdir(filepath.Join(o.dir, "store"), 0o700); err != nil {
		t.Fatal(err)
	}
	o.sees(found+own, cli.ExitConfig, "contains a database, but no node.json")
	t.Setenv("PARLEYD_PUBLIC_ADDRESSES", own)
	o.sees(found+own, cli.ExitUsage, "but must list ADVERTISED=PUBLIC")
}

// A directory with other files does not pass for empty, and keeps its modes.
func TestFoundLeavesOtherFilesAlone(t *testing.T) {
	own := realnettest.FreeAddresses(t, 1)[0]
	o := operatorCLI{t: t, dir: t.TempDir()}
	notes := filepath.Join(o.dir, "notes.txt")
	if err := os.WriteFile(notes, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	openToGroup(t, o.dir)
	secret := mountedSecret(t, strings.Repeat("a", 32))
	o.sees("found --metrics off --advertise "+own+" --founders "+own+" --secret-file "+secret,
		cli.ExitConfig, "the data directory must be empty")
	if info, err := os.Stat(notes); err != nil || info.Mode().Perm() != 0o770 || cli.Exists(o.dir, "founding.json") {
		t.Errorf("the directory has changed: %v", err)
	}
}

// Clients and invites get a server's public address, and its own tools the advertised one.
func TestPublicAddresses(t *testing.T) {
	tier.Slow(t)
	f := newFounders(t, 1)
	public := realnettest.FreeAddresses(t, 1)[0]
	t.Setenv("PARLEYD_PUBLIC_ADDRESSES", f.Addresses[0]+"="+public)
	f.restart(0)
	f.AwaitText(0, "server started")
	status, err := realnet.AskStatus(patient(t), f.Addresses[0])
	if err != nil || status.GetMembers()[0].GetAddress() != public {
		t.Errorf("a client is told %v, %v", status.GetMembers(), err)
	}
	o := operatorCLI{t: t, dir: f.Dirs[0]}
	o.sees("invite --no-code", cli.ExitOK, "parley://"+public+"/")
	o.sees("invite server", cli.ExitOK, "parleyd://"+f.Addresses[0]+"/")
}
