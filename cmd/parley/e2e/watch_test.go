package e2e

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/serverdir"
)

var (
	sequence = regexp.MustCompile(`"seq":[0-9]+,`)
	date     = regexp.MustCompile(`"at":"[^"]*"`)
)

// watch shows one's own messages with a mark, or leaves them out: a program that answers each must not answer itself.
func TestWatchOwnMessages(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	as := func(name string, args ...string) {
		t.Helper()
		if out, err := parley(
			t, filepath.Join(r.dir, name), r.servers.addresses(), args...,
		).CombinedOutput(); err != nil {
			t.Fatalf("%s: parley %q: %v\n%s", name, args, err, out)
		}
	}
	as("bob", "signup", "bob")
	as("ada", "signup", "ada")
	const (
		received = `"conv":"@ada","seq":N,"from":"ada","at":"T","body":"one\ntwo"}`
		mine     = `"conv":"@ada","seq":N,"from":"bob","at":"T","body":"three","mine":true}`
		self     = `"conv":"@bob","seq":N,"from":"bob","at":"T","body":"note","mine":true}`
	)
	for _, c := range []struct {
		flags string
		want  []string
	}{
		{"", []string{received, mine, self}},
		{"--text", []string{`R[ada] one\ntwo`, "S[ada] three", "R[bob] note"}},
		{"--others", []string{received}},
		{"--others --text ada", []string{`R[ada] one\ntwo`}},
	} {
		as("ada", "send", "bob", "one\ntwo")
		as("bob", "send", "ada", "three")
		as("bob", "send", "bob", "note")
		cmd := parley(t, filepath.Join(r.dir, "bob"), r.servers.addresses(),
			append([]string{"watch"}, strings.Fields(c.flags)...)...)
		cmd.Stderr = io.Discard
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for lines := bufio.NewScanner(out); len(got) < len(c.want) && lines.Scan(); {
			_, line, json := strings.Cut(lines.Text(), `,"conv"`)
			line = `"conv"` + line
			if !json {
				line = lines.Text()
			}
			line = sequence.ReplaceAllString(line, `"seq":N,`)
			got = append(got, date.ReplaceAllString(line, `"at":"T"`))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("watch %s: %q, want %q", c.flags, got, c.want)
		}
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
		as("bob", "read", "ada")
		as("bob", "read")
	}
}

// watch waits out an outage, but exits and names the cause if the server comes back with a new key, as after a restore.
func TestWatchExitsWhenTheKeyChanges(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	node := r.servers.nodes[0]
	keys, err := realnet.ReadKeys(node.home)
	ok(t, err)
	r.bob("join", "--name", "bob", keys.Invitation(nil).String())
	r.bob("send", "bob", "before the restore")
	watch := proctest.Start(t, parley(t, filepath.Join(r.dir, "bob"), r.servers.addresses(), "watch"))
	watch.AwaitText("before the restore")

	node.end()
	birth, err := serverdir.NewBirth("test", []serverdir.Member{node.member}, chat.DefaultSettings())
	ok(t, err)
	node.home = filepath.Join(t.TempDir(), "n1")
	ok(t, serverdir.CreateHome(node.home, serverdir.Home{Birth: birth, ID: node.member.ID, Listen: node.listen}, nil))
	ok(t, node.start())
	if code := watch.Wait(); code != exit.Protocol || !strings.Contains(watch.Log.String(), "key") {
		t.Errorf("watch exits with %d:\n%s", code, watch.Log.String())
	}
}
