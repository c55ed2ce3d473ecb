package bot

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/backup"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// After a restore or a rollback, a message whose answer is lost is answered again, and no other. An answer to a lost
// message is not sent.
func TestBotFollowsAnotherHistory(t *testing.T) {
	tier.Slow(t)
	for name, keep := range map[string]func(*team) func(){"restore": (*team).backUp, "rollback": (*team).copyServer} {
		for _, running := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ",running=", running), func(t *testing.T) {
				w := newTeam(t, 1)
				if running { // on loopback, keys that nobody has chosen may change
					w.login.Server = w.cluster.Addresses()[0]
				}
				b := w.open(w.dir, w.login)
				w.say("echo", "answered")
				w.until(b, "answered", echo)
				w.say("echo", "its answer is lost")
				w.awaitCursor(b)
				putBack := keep(w)
				numbers := w.ada.DSeq
				goBack := func() {
					w.ada.Close()
					w.cluster.Abort(0)
					w.must(os.RemoveAll(w.cluster.Dir(0)))
					putBack()
					w.cluster.Restart(0)
					w.ada.Pos = replica.Pos{}
					w.ada.DSeq = numbers
					w.say("echo", "new")
				}
				w.say("echo", "lost")
				if !running {
					w.until(b, "lost", echo)
					w.must(b.Close())
					goBack()
					b = w.open(w.dir, Config{Server: w.invite()})
				}
				w.until(b, "new", func(m *Message) {
					echo(m)
					if m.Text == "lost" {
						goBack()
					}
				})
				w.same(w.answers(w.ada, "echo"), "re answered", "re its answer is lost", "re new")
			})
		}
	}
}

// awaitCursor waits until the cluster has noted the bot's place. The bot itself waits only for a second.
func (w *team) awaitCursor(b *Bot) {
	w.cluster.Until("the place is noted", func() bool {
		r, err := b.client.Ask(w.ctx, replica.Whoami{}, false)
		return err == nil && r.Identity.Cursor == b.state.Place.Event
	})
}

// backUp takes a backup of a cluster of one. putBack makes the server's directory from it.
func (w *team) backUp() (putBack func()) {
	var file bytes.Buffer
	c := w.cluster
	w.must(operator.TakeBackup(w.ctx, c.Dir(0), func(s store.Snapshot, from io.Reader) error {
		return backup.Write(&file, &serverdir.Home{Birth: c.Birth, ID: 1}, s, from, time.Now())
	}))
	return func() {
		b, err := backup.Read(bytes.NewReader(file.Bytes()), int64(file.Len()))
		w.must(err)
		birth, err := b.Birth("restored", c.Birth.Members)
		w.must(err)
		w.must(b.Restore(c.Dir(0), serverdir.Home{Birth: birth, ID: 1, Listen: c.Addresses()[0]}))
	}
}

// copyServer is backUp with a copy of the directory, as a snapshot of the machine would make it.
func (w *team) copyServer() (putBack func()) {
	copied := filepath.Join(w.TempDir(), "n1")
	w.cluster.Stop(0)
	w.must(exec.Command("cp", "-pR", w.cluster.Dir(0), copied).Run())
	w.cluster.Restart(0)
	return func() { w.must(os.Rename(copied, w.cluster.Dir(0))) }
}
