package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// Two of three servers are lost while somebody writes. After recover the same client goes on, and each message is there
// once. It passes over the two when they come back while it is down.
func TestRecoverAfterLosingTheMajority(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	ada, err := client.New(client.Config{Servers: s.Addresses, Device: session.DeviceID{1},
		FollowRestore: true})
	if err != nil {
		t.Fatal(err)
	}
	defer ada.Close()
	var want []string
	say := func() <-chan client.Outcome {
		want = append(want, fmt.Sprint("message ", len(want)))
		return ada.Submit(chat.Send{To: "ada", Body: want[len(want)-1]})
	}
	await := func(answer <-chan client.Outcome) {
		t.Helper()
		select {
		case o := <-answer:
			if o.Err != nil || o.Reply.Code != "" {
				t.Fatalf("%q, %v", o.Reply.Code, o.Err)
			}
		case <-patient(t).Done():
			t.Fatal("no answer")
		}
	}
	await(ada.Submit(chat.Signup{Name: "ada"}))
	await(say())
	s.level()
	last := s.leader()
	dir := s.Dirs[last]
	lost := []int{(last + 1) % 3, (last + 2) % 3}
	s.Kill(lost[0])
	s.Kill(lost[1])
	inLog := say() // unless the leader has stepped down already
	says(t, cli.ExitConfig, "in use", "recover", "--data", dir)
	says(t, cli.ExitConfig, "--force", "recover", "--data", s.Dirs[lost[0]])
	s.Kill(last)
	pending := say()
	if code, out, stderr := outcome(t, "recover", "--data", dir); code != 0 ||
		!strings.Contains(out, "before-recover-") {
		t.Fatalf("recover: %d\n%s%s", code, out, stderr)
	}
	s.start(last)
	await(inLog)
	await(pending)
	says(t, cli.ExitConfig, "has already been recovered", "recover", "--data", s.Dirs[lost[0]])

	s.Kill(last)
	s.start(lost[0])
	s.start(lost[1])
	pending = say()
	realnettest.Until(t, "an old server to be passed over", func() bool {
		done := make(chan client.Outcome, 1)
		ada.Start(client.Request{Query: replica.Whoami{}, Timeout: 50 * time.Millisecond,
			Done: func(o client.Outcome) { done <- o }})
		return errors.Is((<-done).Err, client.ErrOlderEpoch)
	})
	s.start(last)
	await(pending)
	r, err := ada.Ask(patient(t), replica.History{With: "ada", Limit: 100}, false)
	if err != nil || !slices.EqualFunc(r.Thread.Messages, want, func(m chat.Message, body string) bool {
		return m.Body == body
	}) {
		t.Errorf("the history is %+v, %v; want %q", r.Thread, err, want)
	}
}

// A reader that settles an event from before a recovery does not settle the event that has its number now.
func TestLateSettleAfterRecover(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 1)
	ctx := patient(t)
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ada, err := client.New(client.Config{Servers: s.Addresses, Device: session.DeviceID{1},
		FollowRestore: true})
	ok(ada, err)
	defer ada.Close()
	ok(ada.Do(ctx, chat.Signup{Name: "ada"}))
	ok(ada.Do(ctx, chat.Send{To: "ada", Body: "hi"}))
	stalled, err := ada.Watch(ctx, client.WatchFrom{Cursor: true})
	ok(stalled, err)
	old, err := stalled.Next(ctx)
	ok(old, err)
	renewed := make(chan replica.Push, 16)
	ahead, err := ada.WatchFunc(ctx, client.WatchFrom{Cursor: true}, func(p replica.Push) {
		if p.Pos.Epoch != old.Pos.Epoch {
			renewed <- p
		}
	})
	ok(ahead, err)

	s.Kill(0)
	if code, out, stderr := outcome(t, "recover", "--force", "--data", s.Dirs[0]); code != 0 {
		t.Fatalf("recover: %d\n%s%s", code, out, stderr)
	}
	s.start(0)
	realnettest.Until(t, "an event of the new epoch", func() bool { return len(renewed) > 0 })
	wantCursor := func(settled error, want uint64) {
		t.Helper()
		r, err := ada.Ask(ctx, replica.Whoami{}, false)
		ok(r, errors.Join(settled, err))
		if r.Identity.Cursor != want {
			t.Fatalf("the cursor is %d, want %d", r.Identity.Cursor, want)
		}
	}
	n := old.Event.N
	wantCursor(stalled.Settle(ctx, n), n-1)
	wantCursor(ahead.SettleIn(ctx, old.Pos.Epoch, n), n-1)
	wantCursor(ahead.Settle(ctx, n), n)
}

// Of a damaged last copy recover takes what is sound, and names the rest. The settings are those of today.
func TestRecoverDamagedServer(t *testing.T) {
	tier.Slow(t)
	s := cluster(t, 1)
	dir := s.Dirs[s.leader()]
	says(t, cli.ExitOK, "", "set", "registration", "invite", "--data", dir)
	says(t, cli.ExitOK, "", "set", "registration", "open", "--data", dir)
	says(t, cli.ExitOK, "", "set", "login-policy", "multi", "--data", dir)
	ada := realnettest.NewPerson("ada", "", s.Addresses)
	defer ada.Close()
	ada.Signup(t)
	for i := range 10 {
		ada.Say(t, "ada", fmt.Sprint("word", i))
	}
	s.Kill(0)
	files, _ := filepath.Glob(filepath.Join(dir, "store", "node.db*"))
	for _, path := range files {
		b, err := os.ReadFile(path)
		if err := errors.Join(
			err, os.WriteFile(path, bytes.ReplaceAll(b, []byte("word3"), []byte("wOrd3")), 0o600),
		); err != nil {
			t.Fatal(err)
		}
	}
	says(t, cli.ExitUsage, "--advertise", "recover", "--data", dir, "--advertise", "nowhere")
	code, out, stderr := outcome(t, "recover", "--data", dir)
	if code != 0 || !strings.Contains(out, "Possibly lost:") {
		t.Fatalf("recover: %d\n%s%s", code, out, stderr)
	}
	t.Log(out)
	if h, err := serverdir.LoadHome(dir); err != nil || !h.Settings.MultiLogin || h.Settings.InviteOnly {
		t.Errorf("the recovered server: %+v, %v", h, err)
	}
	says(t, cli.ExitOK, "", "verify", "--deep", "--data", dir)
}
