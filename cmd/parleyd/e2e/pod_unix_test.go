//go:build unix

package e2e

import (
	"archive/zip"
	"bytes"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// pod is one server as the Helm chart runs it. Its operator can annotate it, and give commands with
// standard input and output.
type pod struct {
	*servers
	hold, metrics string
}

func newPod(t *testing.T, s *servers) pod {
	return pod{s, filepath.Join(t.TempDir(), "hold"), realnettest.FreeAddresses(t, 1)[0]}
}

func (p pod) command(args ...string) *exec.Cmd {
	cmd := parleyd(args...)
	cmd.Env = append(cmd.Env, podEnvironment(p.Dirs[0])...)
	return cmd
}

// restart starts the container, with an empty log.
func (p pod) restart(flags ...string) {
	if p.Servers[0].Running() {
		p.Kill(0)
	}
	p.Servers[0] = nil
	p.Launch(0, p.command(append([]string{"found", "--founders", p.Addresses[0], "--advertise", p.Addresses[0],
		"--data", p.Dirs[0],
		"--hold-file", p.hold, "--metrics", p.metrics, "--ballast", "0", "--no-search"}, flags...)...))
}

func (p pod) annotate(text string) {
	if err := errors.Join(
		os.WriteFile(p.hold+".new", []byte(text), 0o600), os.Rename(p.hold+".new", p.hold),
	); err != nil {
		p.t.Fatal(err)
	}
}

// exec demands an exit code and a text, and returns standard output.
func (p pod) exec(line, stdin string, code int, want string) string {
	p.t.Helper()
	cmd := p.command(strings.Fields(strings.ReplaceAll(line, "DIR", p.Dirs[0]))...)
	cmd.Stdin = strings.NewReader(stdin)
	r := proctest.Run(p.t, cmd)
	if r.Code != code || !strings.Contains(r.Stdout+r.Stderr, want) {
		p.t.Fatalf("%s: exit %d, want %d and %q:\n%.2000q\n%s", line, r.Code, code, want, r.Stdout, r.Stderr)
	}
	return r.Stdout
}

func (p pod) awaitHeld() {
	p.t.Helper()
	p.AwaitText(0, "this server is on hold")
	p.AwaitText(0, "kubectl -n team annotate pod chat-0 parley/hold-")
	realnettest.Until(p.t, "a healthy pod", func() bool {
		r, err := http.Get("http://" + p.metrics + "/healthz")
		if err != nil {
			return false
		}
		defer r.Body.Close()
		return r.StatusCode == http.StatusOK
	})
	if operator.IsServerRunning(p.Dirs[0]) {
		p.t.Fatal("the server runs")
	}
}

// A single server with a damaged store ends at each start. Held, it gives out its backup, and is restored
// from that in place.
func TestHeldPodIsRestoredFromItsOwnVolume(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	file := a.send(1000)
	p := newPod(t, a.s)
	data := a.s.Dirs[0]
	p.restart("--backups", filepath.Join(data, "backups"))
	p.AwaitText(0, "backup created")
	for _, command := range []string{"recover --from -", "recover", "condemn", "verify --deep"} {
		p.exec(command+" --data DIR", "", cli.ExitConfig, "annotate --overwrite pod chat-0 parley/hold=true")
	}
	p.annotate("true\n")
	p.awaitHeld()
	p.exec("verify --deep", "", cli.ExitOK, "No corruption")
	p.exec("user list", "", cli.ExitNoServer, "annotate pod chat-0 parley/hold-")

	store := filepath.Join(data, "store", "node.db")
	damaged, err := os.ReadFile(store)
	a.must(err)
	copy(damaged[4096:], bytes.Repeat([]byte{0xff}, len(damaged)))
	a.must(errors.Join(os.WriteFile(store, damaged, 0o600), os.Remove(a.copyOn(0, file))))
	p.annotate("false")
	if code := p.Wait(0); code == cli.ExitOK {
		t.Fatal("the damaged server ends without an error")
	}
	p.AwaitText(0, "kubectl -n team annotate --overwrite pod chat-0 parley/hold=true")
	damaged, err = os.ReadFile(store) // the server has opened it
	a.must(err)

	p.annotate("true")
	openToGroup(t, data)
	p.restart()
	p.awaitHeld()
	name := strings.Fields(p.exec("backup list", "", cli.ExitOK, ".backup"))[4]
	whole := p.exec("backup cat", "", cli.ExitOK, "PARLBKUP")
	p.exec("backup cat nothing", "", cli.ExitNo, "there is no scheduled backup")
	p.exec("backup verify /dev/stdin", whole, cli.ExitOK, "checksums of 1 file")
	p.exec("backup restore - --name n1 --data DIR", whole, cli.ExitConfig, "parleyd recover --data "+data+" --from -")
	p.exec("recover --data DIR --from -", whole[:len(whole)-1], cli.ExitNo, "nothing was changed")
	p.exec("recover --data DIR --from "+name, "", cli.ExitOK, "Kept 1 file")
	p.exec("recover clean --yes --data DIR", "", cli.ExitNoServer, "nothing was deleted")
	kept, _ := filepath.Glob(filepath.Join(data, "before-recover-*", "store", "node.db"))
	if old, err := os.ReadFile(append(kept, "")[0]); err != nil || !bytes.Equal(old, damaged) {
		t.Fatalf("the damaged store is not kept: %v", err)
	}
	later := p.exec("backup create -", "", cli.ExitOK, "PARLBKUP")
	p.exec("recover --data DIR --from -", whole, cli.ExitOK, "up to log entry") // it is of an earlier cluster by now
	// and this one of a cluster that was given up
	p.exec("recover --data DIR --from -", later, cli.ExitOK, "up to log entry")
	p.exec("recover --data DIR", "", cli.ExitOK, "Recovered cluster")
	a.must(os.Remove(a.copyOn(0, file)))
	p.exec("files import -", whole, cli.ExitOK, "imported 1 file")

	a.must(os.Remove(p.hold))
	p.AwaitText(0, "server started")
	a.use(a.s, chat.Login{Name: "ada", Takeover: true})
	a.compare()
	p.exec("recover clean --yes --data DIR", "", cli.ExitOK, "deleted")
	p.exec("recover clean --data DIR", "", cli.ExitOK, "no old data")
}

// One pod of three is held, and condemned while the others run. Then it fetches their data.
func TestHeldPodIsCondemned(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := cluster(t, 3)
	s.level()
	p := newPod(t, s)
	p.annotate("true")
	p.restart()
	p.awaitHeld()
	p.exec("recover --data DIR", "", cli.ExitConfig, "hold")
	p.exec("condemn --data DIR", "", cli.ExitOK, "n1 will discard its data")
	p.annotate("")
	p.AwaitText(0, "server started")
	s.level()
}

// An encrypted backup leaves its volume encrypted and whole. It is read with its key from one stream.
func TestEncryptedBackupThroughStreams(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	a.send(1000)
	recipient, keyFile := newBackupKey(t)
	key, err := os.ReadFile(keyFile)
	a.must(err)
	a.s.on(0, "set", "backup-recipient", recipient)
	p := newPod(t, a.s)
	p.restart("--backups", t.TempDir())
	p.AwaitText(0, "backup created")
	p.Kill(0)
	p.exec("backup cat", "", cli.ExitNo, "--identity - < FILE")
	whole := p.exec("backup cat --identity -", string(key), cli.ExitOK, "age-encryption.org/v1")
	p.exec("backup verify - --identity -", string(key)+whole, cli.ExitOK, "checksums of 1 file")
	p.exec("backup verify - --identity -", whole, cli.ExitUsage, "the key first")
}

// A held pod founds nothing in an empty directory. It goes on when the hold ends, and stops in order while it is held.
func TestHeldPodWithAnEmptyDirectory(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := newFounders(t, 1)
	p := newPod(t, f.servers)
	p.annotate("yes")
	p.restart("--secret-file", f.secret)
	p.awaitHeld()
	if cli.Exists(p.Dirs[0], "") {
		t.Error("the directory was made")
	}
	p.annotate("\ufefffalse\r\n")
	p.AwaitText(0, "server started")
	p.annotate("true")
	realnettest.Until(t, "a second hold", func() bool {
		return strings.Count(p.Servers[0].Log.String(), "this server is on hold") == 2
	})
	p.Signal(0, syscall.SIGTERM)
	if code := p.Wait(0); code != cli.ExitOK {
		t.Errorf("it ends with %d", code)
	}
	p.exec("found --founders a:1 --advertise a:1 --data DIR --hold-file DIR", "", cli.ExitConfig, "not a regular file")
}

// An export and its matches come through one pipe. A stream that is cut off changes nothing, and a killed
// import leaves nothing.
func TestImportSlackFromAStream(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Upgraded()
	lea := realnettest.NewPerson("lea", "password-lea", c.Addresses())
	defer lea.Close()
	lea.Signup(t)
	var buffer bytes.Buffer
	z := zip.NewWriter(&buffer)
	unwritten := z.AddFS(fstest.MapFS{
		"users.json":          {Data: []byte(`[{"id":"U1","name":"ada"}]`)},
		"channels.json":       {Data: []byte(`[{"id":"C1","name":"ops","members":["U1"]}]`)},
		"ops/2020-09-13.json": {Data: []byte(`[{"user":"U1","ts":"1600000001.000100","text":"the plan"}]`)},
	})
	if err := errors.Join(unwritten, z.Close()); err != nil {
		t.Fatal(err)
	}
	export := buffer.String()
	sees := func(stdin, command string, code int, want string) {
		t.Helper()
		operatorCLI{t: t, dir: c.Dir(0), stdin: stdin}.sees("import slack "+command, code, want)
	}
	sees("", "-", cli.ExitNo, "it is empty")
	sees(export[:len(export)/2], "-", cli.ExitNo, "the zip is truncated")
	sees("hello", "-", cli.ExitNo, "not a zip")
	sees(export, "- --match -", cli.ExitUsage, "the matches first")
	sees("U1 lea\r\n"+export, "- --match - --yes", cli.ExitOK, "1 imported")
	sees("U1 lea"+export, "- --match - --yes", cli.ExitOK, "Already imported")
	sees(export, "- --verify", cli.ExitOK, "Nothing in this export would be lost")
	operatorCLI{t: t, dir: c.Dir(0)}.sees("user suspend ada", cli.ExitNo, "no account with that name exists")

	scratch := t.TempDir()
	cmd := parleyd("import", "slack", "/dev/stdin", "--scratch", scratch, "--data", c.Dir(0))
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	process := proctest.Start(t, cmd)
	if _, err := in.Write(make([]byte, 1<<20)); err != nil { // more than a pipe holds, so the command has begun to read
		t.Fatal(err)
	}
	process.Kill()
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("left are %v, %v", left, err)
	}
}
