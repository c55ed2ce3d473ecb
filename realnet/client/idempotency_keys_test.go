package client

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// under gives a command under a key, and waits.
func under(t *testing.T, c *Client, key string, cmd chat.Command) Outcome {
	t.Helper()
	done := make(chan Outcome, 1)
	c.Start(Request{Command: cmd, Key: key, Done: func(o Outcome) { done <- o }})
	return <-done
}

// A command under a key takes effect once, however often it is given, and each time the answer is the same.
func TestKeyMakesOneCommand(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	dir := t.TempDir()
	var first replica.Reply
	for life := range 3 {
		c := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
		o := under(t, c, "job 7", send("one"))
		if life == 0 {
			first = o.Reply
		}
		if o.Err != nil || o.Reply.Code != "" || o.Reply.Result.Seq != first.Result.Seq || o.Reply.Pos != first.Pos {
			t.Errorf("life %d: %+v, the first time %+v", life, o, first)
		}
		if o := under(t, c, "job 7", send("two")); !errors.Is(o.Err, ErrKeyUsed) {
			t.Errorf("another text under the key: %+v", o)
		}
		if o := under(t, c, "job 7", chat.Send{To: "BOB", Body: "one"}); o.Err != nil {
			t.Errorf("the same name in other letters: %v", o.Err)
		}
		for i := range 2 * outboxAnswers { // answers without a key are forgotten after so many
			if life == 0 {
				mustDo(t, c, send(fmt.Sprint(i)))
			}
		}
		_ = c.Close()
	}
	if got := cluster.said(); len(got) != 1+2*outboxAnswers {
		t.Errorf("%d messages: %q", len(got), got[:3])
	}
}

// Whatever a crash leaves, the next life with the same key finishes the one command.
func TestKeySurvivesCrash(t *testing.T) {
	for name, fault := range map[string]fakeFault{"before it is applied": silent, "after it is applied": mute} {
		t.Run(name, func(t *testing.T) {
			cluster := newFakeCluster(t, 1)
			dir := t.TempDir()
			met := make(chan struct{})
			first := once(fault)
			cluster.setFault(func(server int, c *replica.Call) fakeFault {
				f := first(server, c)
				if f != honest {
					close(met)
				}
				return f
			})
			before := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
			before.Start(Request{Command: send("one"), Key: "k"})
			<-met
			_ = before.Close()
			after := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
			if o := under(t, after, "k", send("one")); o.Err != nil || o.Reply.Code != "" {
				t.Errorf("%+v", o)
			}
			wantSaid(t, cluster, "one")
		})
	}
}

// Many processes that give one command at once make one command.
func TestKeyInManyProcesses(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	dir := t.TempDir()
	var wait sync.WaitGroup
	for range 6 {
		c := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
		wait.Go(func() {
			for _, body := range []string{"one", "two", "three"} {
				if o := under(t, c, body, send(body)); o.Err != nil || o.Reply.Code != "" {
					t.Errorf("%s: %+v", body, o)
				}
			}
		})
	}
	wait.Wait()
	wantSaid(t, cluster, "one", "two", "three")
}

// A crash at any byte leaves the command with its key, or neither; and the answer in time.
func TestKeyCutAtEveryByte(t *testing.T) {
	dir := t.TempDir()
	s := openOutbox(t, dir)
	load(t, s)
	s.assignKey(1, "k")
	save(t, s, 2, nil, 1)
	drawn := s.size
	save(t, s, 2, []uint64{1})
	settled := s.size
	whole, err := os.ReadFile(filepath.Join(dir, "outbox"))
	if err != nil {
		t.Fatal(err)
	}
	for cut := outboxHeader; cut <= len(whole); cut++ {
		other := t.TempDir()
		writeFile(t, filepath.Join(other, "outbox"), whole[:cut])
		s := openOutbox(t, other)
		k, there := s.box.keys["k"]
		_, open := s.box.lines[1]
		if there != (int64(cut) >= drawn) || open != (there && int64(cut) < settled) ||
			(k.answer != nil) != (there && !open) {
			t.Fatalf("cut at %d of %d: key %t, line %t, answer %q", cut, len(whole), there, open, k.answer)
		}
	}
}

// The oldest settled keys go when there are too many; what released programs keep of them is read back.
func TestKeysAreBounded(t *testing.T) {
	b := newOutboxState()
	b.lines[1] = line(1)
	b.bind("open", line(1))
	for n := uint64(2); n < MaxKeys+10; n++ {
		b.bind(fmt.Sprint("key ", n), line(n))
		b.answered(n, []byte("answer"))
	}
	_, open := b.keys["open"]
	_, old := b.keys["key 10"]
	if _, young := b.keys["key 11"]; len(b.keys) != MaxKeys || !open || old || !young {
		t.Errorf("%d keys, the open one %t, an old one %t, a young one %t", len(b.keys), open, old, young)
	}
	released := newOutboxState() // it takes keys for answers, and writes them back as such
	for _, k := range b.keys {
		r := outboxReader{p: k.append(nil)[1:]}
		n := r.number()
		released.answers[n] = r.bytes()
	}
	again := newOutboxState()
	if err := again.readPayload(released.payload()); err != nil || !reflect.DeepEqual(again.keys, b.keys) {
		t.Errorf("after a released program wrote the file anew: %d keys of %d, %v", len(again.keys), len(b.keys), err)
	}
}

// A line that another process has sent, and had answered, is not taken back by who drew it.
func TestOutboxKeepsAnswerOfOthers(t *testing.T) {
	dir := t.TempDir()
	a := openOutbox(t, dir)
	b := openOutbox(t, dir)
	load(t, a)
	save(t, a, 2, nil, 1)
	load(t, b)
	save(t, b, 2, []uint64{1})
	if err := a.Save(&session.Save{Settle: []uint64{1}, Next: 1}, nil); !errors.Is(err, ErrOutboxMoved) {
		t.Fatalf("withdraw what was answered to another: %v, want ErrOutboxMoved", err)
	}
}

// Two callers in one process that give a command under one key at once have one command, and both its answer.
func TestKeyTwiceInOneClient(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, t.TempDir())})
	done := make(chan Outcome, 2)
	for range 2 {
		c.Start(Request{Command: send("one"), Key: "k", Done: func(o Outcome) { done <- o }})
	}
	for range 2 {
		if o := <-done; o.Err != nil || o.Reply.Code != "" {
			t.Errorf("%+v", o)
		}
	}
	wantSaid(t, cluster, "one")
}

// Where nobody can say any more whether the command under a key was done, it is not given again, however often somebody
// tries: its device was closed before the answer came, or the outbox comes from a backup.
func TestKeyInDoubt(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	dir := t.TempDir()
	next := t.TempDir()
	path := filepath.Join(dir, "outbox")
	met := make(chan struct{})
	first := once(mute)
	cluster.setFault(func(server int, c *replica.Call) fakeFault {
		f := first(server, c)
		if f != honest {
			close(met)
		}
		return f
	})
	client := func(box *OutboxFile) *Client {
		return newTestClient(t, Config{Servers: cluster.addresses(), Store: box})
	}
	c := client(openTestOutbox(t, dir))
	c.Start(Request{Command: send("one"), Key: "k"})
	<-met
	_ = c.Close()
	pending, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	c = client(openTestOutbox(t, dir))
	for _, body := range []string{"two", "three"} { // after which the cluster forgets the first answer
		mustDo(t, c, send(body))
	}
	_ = c.Close()
	doubtful := func(box *OutboxFile) {
		t.Helper()
		c := client(box)
		for range 2 {
			var unknown *UnknownError
			if o := under(t, c, "k", send("one")); !errors.As(o.Err, &unknown) ||
				unknown.Code != string(session.Window) {
				t.Errorf("%+v", o)
			}
		}
		_ = c.Close()
	}
	writeFile(t, path, pending)
	heir := openTestOutbox(t, next)
	if err := heir.InheritKeys(path); err != nil {
		t.Fatal(err)
	}
	doubtful(openTestOutbox(t, dir))
	doubtful(heir)
	wantSaid(t, cluster, "one", "two", "three")
}

// Keys are taken over while the client already uses the outbox.
func TestInheritKeysMeanwhile(t *testing.T) {
	old := openOutbox(t, t.TempDir())
	load(t, old)
	for n := uint64(1); n <= 20; n++ {
		old.assignKey(n, fmt.Sprint("key ", n))
		save(t, old, n+1, nil, n)
	}
	dir := t.TempDir()
	s := openOutbox(t, dir)
	load(t, s)
	var wait sync.WaitGroup
	wait.Go(func() {
		if err := s.InheritKeys(old.path); err != nil {
			t.Error(err)
		}
	})
	for n := uint64(1); n <= 20; n++ {
		save(t, s, n+1, nil, n)
	}
	wait.Wait()
	if again := openOutbox(t, dir); len(again.box.keys) != 20 || len(again.box.lines) != 20 {
		t.Errorf("%d keys and %d lines, want 20 of each", len(again.box.keys), len(again.box.lines))
	}
}
