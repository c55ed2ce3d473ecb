package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// leftPending stops the servers before a command leaves, and does not wait for it. So the command stays in the outbox.
type leftPending struct {
	app.Link
	servers *servers
	stopped bool
}

func (l *leftPending) Start(r client.Request) {
	l.servers.stop()
	l.stopped = true
	l.Link.Start(client.Request{Command: r.Command})
	r.Done(client.Outcome{Err: &client.UnknownError{DSeq: l.Pending()[0].DSeq}})
}

func (l *leftPending) Ask(ctx context.Context, q replica.Query, stale bool) (replica.Reply, error) {
	if l.stopped {
		return replica.Reply{}, &client.UnknownError{}
	}
	return l.Link.Ask(ctx, q, stale)
}

// once wraps the link only while run runs.
func (p *inProcess) once(wrap func(app.Link) app.Link, run func()) {
	before := p.wrap
	defer func() { p.wrap = before }()
	p.wrap = wrap
	run()
}

// A removal that is pending at a restore does not hit the message that gets its number. Whichever command
// comes next says so.
func TestPendingRemovalEndsWithItsHistory(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	p := newInProcess(t)
	for i, next := range []func() string{
		func() string { return p.does("ada whoami", 0) },
		func() string { return p.does("ada outbox retry", exit.Protocol) },
		func() string { return p.does("ada login ada", 0) },
		func() string { return p.types("ada", "\\rooms\n", 0) },
	} {
		restore := backUp(t, p.servers)
		p.does("bob send #ops lost", 0)
		p.once(func(link app.Link) app.Link { return &leftPending{Link: link, servers: p.servers} }, func() {
			p.does("ada remove #ops last --yes", exit.Unknown)
		})
		restore()
		p.does("bob send #ops innocent", 0)
		said := next()
		p.does("ada send bob after", 0)
		if got := p.does("bob history #ops", 0); strings.Contains(got, "removed") ||
			!strings.Contains(said, "was cancelled") {
			t.Fatalf("command %d says\n%sand the history is\n%s", i, said, got)
		}
	}
}

// afterLookUp does something once, when a history has been read.
type afterLookUp struct {
	app.Link
	do   func(app.Link)
	done atomic.Bool
}

func (l *afterLookUp) Ask(ctx context.Context, q replica.Query, stale bool) (replica.Reply, error) {
	reply, err := l.Link.Ask(ctx, q, stale)
	if _, is := q.(replica.History); is && !l.done.Swap(true) {
		l.do(l.Link)
	}
	return reply, err
}

// Another process of the profile may follow the restore first, while this one waits for an answer to its question.
func TestRemovalEndsWhenAnotherProcessCrosses(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	p := newInProcess(t)
	restore := backUp(t, p.servers)
	p.does("bob send #ops lost", 0)
	plain := p.wrap
	p.wrap = func(link app.Link) app.Link {
		p.wrap = plain
		return &afterLookUp{Link: link, do: func(app.Link) {
			p.servers.stop()
			restore()
			p.does("ada send #ops innocent", 0)
		}}
	}
	p.does("ada remove #ops 2", exit.Protocol, "was cancelled")
	p.does("bob history #ops", 0, "innocent")
}

// A message is looked up, and the cluster is restored before the command leaves, as it may be while a question is open.
func TestLookUpEndsWithItsHistory(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	p := newInProcess(t)
	for _, run := range []func(){
		func() { p.does("ada remove #ops last --yes", exit.Protocol, "was cancelled") },
		func() { p.types("ada", "\\remove-message #ops . --yes\n", exit.Protocol, "was cancelled") },
		func() { p.does("ada unsend #ops last", exit.Protocol, "was cancelled") },
	} {
		restore := backUp(t, p.servers)
		p.does("ada send #ops lost", 0)
		p.once(func(link app.Link) app.Link {
			return &afterLookUp{Link: link, do: func(link app.Link) {
				p.servers.stop()
				restore()
				if _, err := link.Do(context.Background(), chat.Send{To: "#ops", Body: "innocent"}); err != nil {
					t.Error(err)
				}
			}}
		}, run)
	}
	if got := p.does("bob history #ops", 0); strings.Count(got, "innocent") != 3 {
		t.Errorf("the history is\n%s", got)
	}
}

// What a restore has lost stays in the receipts: when its number is removed or changed, and when its
// account is lost, too.
func TestLostTextsStayInTheReceipts(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	restore := backUp(t, p.servers)
	p.types("ada", "#ops first\nsecond\n", 0)
	p.does("dan signup dan", 0)
	p.does("dan send bob only-copy", 0)
	p.servers.stop()
	restore()

	p.does("dan login dan", exit.NoSuch)
	p.holds("dan", "only-copy", "receipts")

	p.does("bob send #ops other", 0)
	p.does("ada whoami", 0)
	p.does("ada remove #ops 2", 0)
	p.once(func(link app.Link) app.Link { // this leaves no receipt, like a message from another device
		_, err := link.Do(context.Background(), chat.Send{To: "#ops", Body: "elsewhere"})
		ok(t, err)
		return link
	}, func() { p.does("ada unsend #ops 3", 0) })
	p.does("ada audit", exit.No, "2 missing", "to #ops: first", "to #ops: second")
}

// A deletion elsewhere takes nothing from a profile. An erasure does, as soon as the profile can hear of it. A damaged
// outbox always stays.
func TestDeletionElsewhereLeavesTheProfile(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	p.does("bob send ada sent-mark", 0)
	ok(t, os.WriteFile(filepath.Join(p.dir, "bob", "default", "outbox.damaged-1"), []byte("unsent-text"), 0o600))
	var bob struct{ UID chat.UID }
	me, _ := p.as("bob", 0, "whoami --json")
	ok(t, json.Unmarshal([]byte(me), &bob))
	p.operate(chat.DeleteUser{Name: "bob", UID: bob.UID})
	p.does("bob login bob", exit.NoSuch)
	p.holds("bob", "sent-mark", "receipts")

	p.does("ada user erase bob --confirm bob", 0)
	p.does("bob signup cat", 0)
	p.does("bob whoami", 0)
	p.holds("bob", "sent-mark")
	p.does("bob delete-account --erase --confirm cat", 0)
	p.holds("bob", "unsent-text", "outbox.damaged-1")
}
