package e2e

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

// gatedStore lets a test stop a sweep between two steps: while it is shut, each read waits for the test.
type gatedStore struct {
	store.Store
	shut  atomic.Bool
	reads chan chan struct{}
	over  <-chan struct{}
}

func (g *gatedStore) Rows(ranges []row.Range) (store.Rows, error) {
	if pass := make(chan struct{}); g.shut.Load() && len(ranges) > 0 { // a backup asks for none
		select {
		case g.reads <- pass:
		case <-g.over:
		}
		select {
		case <-pass:
		case <-g.over:
		}
	}
	return g.Store.Rows(ranges)
}

// The tools for a server's data work before, between and after the steps of sweeps, on conversations that begin above
// number 1 and on messages of an erased author. A cluster that is recovered from such a store finishes the sweeps, and
// has all that was not erased.
func TestToolsDuringSweeps(t *testing.T) {
	tier.Nightly(t, "servers")
	gate := &gatedStore{reads: make(chan chan struct{}), over: t.Context().Done()}
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true, OpenStore: func(
		dir string, h *serverdir.Home,
	) (_ store.Store, err error) {
		id := sqlite.Identity{Cluster: h.Cluster, Node: h.ID, Store: sqlite.FounderStore(h.Cluster, h.ID),
			Chain: h.Chain()}
		gate.Store, err = sqlite.Open(dir, id, store.Catalogue())
		return gate, err
	}})
	c.Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	ada := writeForSweeps(t, c)
	gate.shut.Store(true)
	o.sees("room delete doomed --confirm doomed", cli.ExitOK, "Deleted #doomed")
	o.sees("user delete eve --erase --confirm eve", cli.ExitOK, "have been erased")
	all := c.Status(0).GetErasure().GetToDelete()
	lastDeletion := uint64(0)
	stages := []struct {
		name    string
		reached func(*wire.ErasureStatus) bool
	}{
		{"before the sweeps", func(e *wire.ErasureStatus) bool { return e.GetToDelete() == all && all > 0 }},
		{"half deleted", func(e *wire.ErasureStatus) bool { return 0 < e.GetToDelete() && e.GetToDelete() < all }},
		{"all deleted", func(e *wire.ErasureStatus) bool { lastDeletion = e.GetLast(); return e.GetToDelete() == 0 }},
		{"half blanked", func(e *wire.ErasureStatus) bool { return e.GetBlanking() && e.GetLast() > lastDeletion }},
	}
	for len(stages) > 0 {
		select {
		case pass := <-gate.reads:
			if stages[0].reached(c.Status(0).GetErasure()) {
				t.Run(stages[0].name, func(t *testing.T) { useTools(t, c, ada) })
				stages = stages[1:]
			}
			gate.shut.Store(len(stages) > 0)
			close(pass)
		case <-patient(t).Done():
			t.Fatal("the sweeps are never", stages[0].name)
		}
	}
	c.Until("the end of the sweeps", func() bool { return !c.Status(0).GetErasure().GetBlanking() })
	t.Run("swept", func(t *testing.T) { useTools(t, c, ada) })
}

// writeForSweeps fills three rooms and a direct conversation. The beginning of #aged has expired.
func writeForSweeps(t *testing.T, c *realnettest.Cluster) (ada member) {
	ada = signUp(t, "ada", c.Addresses())
	eve := signUp(t, "eve", c.Addresses())
	aged := ada.changes(chat.CreateRoom, "#aged").Result.Conversation
	retain := func(seconds int64) {
		if _, err := operator.Operate(
			patient(t), c.Dir(0), chat.SetRetention{Room: aged, Seconds: seconds},
		); err != nil {
			t.Fatal(err)
		}
	}
	ada.Say(t, "#aged", "expired")
	retain(1)
	ada.changes(chat.CreateRoom, "#doomed")
	for i := range 300 { // more than one step deletes
		ada.Say(t, "#doomed", fmt.Sprint("doomed ", i))
	}
	c.Until("the expiry", func() bool {
		return ada.reads("#aged") == "" && c.Status(0).GetErasure().GetToDelete() == 0
	})
	retain(chat.MaxRetentionSec)
	eve.changes(chat.JoinRoom, "#aged")
	for key, to := range []string{"#doomed", "#aged", chat.General} {
		for _, by := range []member{ada, eve}[:min(key+1, 2)] {
			f, err := by.Upload(patient(t), c.Addresses()[0], uint64(key+1), "a.txt", []byte(by.Name+to))
			if err != nil {
				t.Fatal(err)
			}
			seq := by.does(client.Attach(chat.Send{To: to, Body: "file of " + by.Name}, f)).Result.Seq
			ada.does(chat.React{In: chat.Where{Name: to}, Seq: seq, Emoji: "👍"})
		}
	}
	eve.Say(t, "ada", "word of eve")
	return ada
}

// useTools runs the tools on a server whose sweep stands still, and on copies of its directory as a crash
// would leave it.
func useTools(t *testing.T, c *realnettest.Cluster, ada member) {
	c.Level()
	live := operatorCLI{t: t, dir: c.Dir(0)}
	scratch := t.TempDir()
	live.sees("files", cli.ExitOK, "All files are present on every")
	live.sees("verify", cli.ExitOK, "Verified the checksums")
	live.sees("backup create "+filepath.Join(scratch, "live"), cli.ExitOK, "Verified")
	operatorCLI{t: t, dir: filepath.Join(scratch, "restored")}.sees("backup restore --name n1 "+filepath.Join(scratch,
		"live"), cli.ExitOK, "nothing is known about changes after")
	for i, how := range []string{"", "--damaged"} {
		o := operatorCLI{t: t, dir: filepath.Join(scratch, fmt.Sprint("copy", i))}
		address := realnettest.FreeAddresses(t, 1)
		copyRunning(t, live.dir, o.dir)
		if how == "" {
			o.sees("verify", cli.ExitOK, "No corruption")
			o.sees("verify --deep", cli.ExitOK, "The database matches the log")
			o.sees("log inspect", cli.ExitOK, "eraseuser")
		}
		o.sees("backup create "+o.dir+".backup "+how, cli.ExitOK,
			cli.Either(how == "", "Verified", "nothing is known to be missing"))
		o.sees("recover --trial --advertise "+address[0]+" "+how, cli.ExitOK, "Its only server is n1")
		s := serversAt(t, []string{o.dir}, address)
		s.Launch(0, parleyd("serve", "--data", o.dir, "--purge-after", "100ms", "--metrics",
			setup.Off, "--web", setup.Off))
		realnettest.Until(t, "the purge", func() bool {
			keys, _ := realnet.ReadKeys(o.dir)
			v := status.AskWithKeys(t.Context(), address, keys)
			return v.Leader != "" && v.Erasure != nil &&
				!slices.ContainsFunc(v.Erasure.MayHold, func(h status.ErasureBlocker) bool {
					return h.Reason != "before_recover" && h.Reason != "files"
				})
		})
		again := member{realnettest.NewPerson("ada", ada.Secrets.Password, address), t}
		again.does(chat.Login{Name: "ada", Takeover: true})
		for _, with := range []string{"#aged", chat.General} {
			again.finds(with, "file of ada", true)
			again.finds(with, "of eve", false)
		}
		again.finds("#aged", "expired", false)
		again.finds("#doomed", string(chat.NoSuchRoom), true)
		again.Close()
		s.Kill(0)
		o.sees("verify --deep", cli.ExitOK, "its log begins after entry")
	}
}

// copyRunning copies the directory of an idle server, without its socket.
func copyRunning(t *testing.T, from, to string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(from), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return cmp.Or(err, os.MkdirAll(filepath.Join(to, path), 0o700))
		}
		// else it is the socket, or was a temporary file
		if content, err := os.ReadFile(filepath.Join(from, path)); err == nil {
			return os.WriteFile(filepath.Join(to, path), content, 0o600)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
