package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/recording"
)

// What clients see of an operator's changes is explained by the operator's recordings, and only with them.
func TestRecordedOperatorIsJudged(t *testing.T) {
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	dir := t.TempDir()
	files := []string{filepath.Join(dir, "clients"), filepath.Join(dir, "set"), filepath.Join(dir, "delete")}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	f, err := os.Create(files[0])
	must(err)
	recorder := recording.New(f, lin.LoginExclusive, fmt.Sprintf("%x-%d", c.Birth.Cluster, c.Birth.Epoch))
	o := operatorCLI{t: t, dir: c.Dir(0)}
	device := func(n byte, cmd chat.Command) {
		client, err := client.New(client.Config{Servers: c.Addresses(), Device: session.DeviceID{n},
			Record: recorder.Observe})
		must(err)
		defer client.Close()
		must((<-client.Submit(cmd, "password")).Err)
	}
	device(1, chat.Signup{Name: "ada"})
	o.sees("set login-policy multi --record "+files[1], cli.ExitOK, "")
	device(2, chat.Login{Name: "ada"})
	o.sees("user delete ada --yes --record "+files[2], cli.ExitOK, "")
	device(3, chat.Signup{Name: "ada"})
	must(recorder.Close())

	var parts []*lin.History
	for _, name := range files {
		text, err := os.ReadFile(name)
		must(err)
		h, err := lin.Read(bytes.NewReader(text))
		must(err)
		parts = append([]*lin.History{h}, parts...)
		joined, err := lin.Join(parts, 1e9)
		must(err)
		if r := lin.Check(joined, lin.Options{}); (r.Verdict == lin.Pass) != (len(parts) == len(files)) {
			t.Errorf("%d of the recordings: %v", len(parts), r)
		}
	}
}
