package session

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// clusterBackup is the cluster of a world at some time.
type clusterBackup struct {
	table  *Table
	ran    int
	pos    uint64
	fenced bool
}

// backUpOrRestore takes a backup of the cluster, or begins a new epoch with the last one. One server may
// stay in the old epoch.
func (w *world) backUpOrRestore() {
	b := &w.clusterBackup
	if b.table == nil || w.rng.IntN(2) == 0 {
		*b = clusterBackup{w.decide.(*Table).Clone(), len(w.ran), w.pos, w.fenced}
		return
	}
	w.epoch++
	w.log("cluster restored to %d, epoch %d", b.pos, w.epoch)
	w.takenBack = append(w.takenBack, w.ran[b.ran:]...)
	w.decide = b.table.Clone()
	w.ran = w.ran[:b.ran]
	w.pos = b.pos
	w.fenced = b.fenced
	w.proposals = nil
	w.outdated = w.rng.IntN(4) - 1
}

// tookBack tells whether an outcome is about something that a restore has undone.
func (w *world) tookBack(o *Outcome) bool {
	return o != nil && slices.ContainsFunc(w.takenBack, func(r run) bool {
		return r.pos == o.Reply.Pos.Index && r.epoch <= o.Reply.Pos.Epoch && o.Reply.Pos.Epoch < w.epoch
	})
}

// Across restores of the cluster each command takes effect once, in order, unless a restore takes it back
// after its answer.
func TestExactlyOnceAcrossRestores(t *testing.T) {
	crossed := 0
	for seed := range *seedsFlag / 6 {
		play := func(story []string) (*world, error) {
			w := newWorld(seed, NewTable())
			w.faults.restore = 0
			w.faults.epochs = 8
			w.story = story
			return w, w.run(30)
		}
		w, err := play(nil)
		if err != nil {
			w, _ = play([]string{})
			for _, line := range w.story {
				t.Log(line)
			}
			t.Fatalf("seed %d: %v", seed, err)
		}
		if w.client.Pos().Epoch > 1 {
			crossed++
		}
	}
	if crossed == 0 {
		t.Error("no client has reached a new epoch")
	}
}

// A cluster that does not know the device leaves the outbox in its epoch: the client may have reached the
// wrong cluster.
func TestUnrelatedClusterDoesNotMoveTheOutbox(t *testing.T) {
	r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4}, func(c *ClientConfig) {
		c.FollowRestore = true
	})
	there := func(r *Reply) { r.Pos = Pos{2, 30} }
	r.do(quick(1, "a"))
	r.want(r.answer(5, NotApplied, otherHistory, there), "send s0 4611686018427387904:void")
	r.want(r.answer(probeNumber, NotApplied, string(NoSession), there), "send s0 5:a")
	r.want(r.answer(5, NotApplied, string(NoSession), there),
		"done 1: 5 notapplied E_NO_SESSION; halted E_NO_SESSION, 0 kept")
	if r.c.Pos() != (Pos{1, 500}) {
		t.Errorf("the position is %v", r.c.Pos())
	}
}

// The later of two restores wins, also if the clock of the earlier one was a year ahead. Nothing leads back to a
// cluster that was left.
func TestLaterRestoreWins(t *testing.T) {
	const (
		now  = 1_800_000_000_000
		hour = 3600_000
		year = 365 * 24 * 3600_000
	)
	for _, c := range []struct {
		name       string
		at, other  uint64
		history    History
		supersedes bool
	}{
		{"a later restore", now - hour, now, History{}, true},
		{"an earlier one", now, now - hour, History{}, false},
		{"an earlier one, by a clock that is a minute ahead", now + 60_000, now - hour, History{}, false},
		{"a restore after one in the future", now + year, now, History{}, true},
		{"a restore after one that was in the future then", now - hour, now - 2*hour, History{FalseEpoch: true}, true},
		{"the first cluster", now + year, 1, History{FalseEpoch: true}, false},
		{"the cluster before the one in the future", now + year, now - hour,
			History{Left: now - hour, FalseEpoch: true}, false},
		{"the one in the future, once it is left", now, now + year, History{Left: now + year}, false},
		{"an earlier one, on a device whose clock is behind", now + year, now + year - hour, History{}, false},
	} {
		r := newRig(t, ClientRecovered{Pos: Pos{c.at, 500}, NextDSeq: 5, Through: 4, History: c.history},
			func(cfg *ClientConfig) {
				cfg.FollowRestore = true
				cfg.Date = now
			})
		there := func(r *Reply) {
			r.Pos = Pos{c.other, 30}
			r.Expected = 3
		}
		r.do(quick(1, "a"))
		r.do(r.answer(5, NotApplied, otherHistory, there))
		if r.c.crossing == probing {
			r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
		}
		if got := r.c.Pos().Epoch == c.other; got != c.supersedes || (got && r.c.Supersedes(c.at, c.other)) {
			t.Errorf("%s: the client is in epoch %d, with %+v", c.name, r.c.Pos().Epoch, r.c.History())
		}
	}
}

// A cluster that refuses the anchor, or misses a number that it has answered, went back in time. The client voids the
// lost numbers, and takes no late answer of the lost history.
func TestClientCrossesARollback(t *testing.T) {
	for _, code := range []string{otherHistory, string(SeqGap)} {
		r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4,
			History: History{Anchor: Anchor{500, 7}}},
			func(c *ClientConfig) { c.FollowRestore = true })
		there := func(r *Reply) {
			r.Pos = Pos{1, 600}
			r.Expected = 3
		}
		r.do(quick(1, "a"))
		lost := r.c.route.attempt
		r.do(r.answer(5, NotApplied, code, there))
		r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
		r.do(Answered{Reply: Reply{ID: lost, DSeq: 5, Class: Applied, Pos: Pos{1, 700}, Check: 9}})
		lines := r.c.Outbox()
		h := r.c.History()
		void := r.c.cfg.Void
		want := []Line{{DSeq: 3, Void: true, Command: void}, {DSeq: 4, Void: true, Command: void},
			{DSeq: 5, Command: []byte("a")}}
		if !reflect.DeepEqual(lines, want) || h != (History{Crossings: 1}) || r.c.Pos() != (Pos{1, 600}) {
			t.Errorf("after %s: outbox %v, %+v at %v", code, lines, h, r.c.Pos())
		}
	}
}

// Feeds show the lost position until the crossing is saved, unless the cluster does not know the device.
func TestFeedsWaitUntilTheCrossingIsSaved(t *testing.T) {
	lost := Pos{1, 500}
	present := Pos{1, 400}
	there := func(r *Reply) {
		r.Pos = present
		r.Expected = 5
	}
	for code, want := range map[Code][]Pos{SeqGap: {lost, lost, present}, NoSession: {lost, present, present}} {
		r := newRig(t, ClientRecovered{Pos: lost, NextDSeq: 5, Through: 4}, func(c *ClientConfig) {
			c.FollowRestore = true
		})
		var got []Pos
		step := func(in ClientInput) {
			r.do(in)
			got = append(got, r.c.FeedPos())
		}
		r.do(quick(1, "a"))
		step(r.answer(5, NotApplied, otherHistory, there))
		step(r.answer(probeNumber, NotApplied, string(code), there))
		step(StoredOutbox{Seq: r.c.outbox.seq})
		if !slices.Equal(got, want) {
			t.Errorf("the probe gets %s: feeds show %v, want %v", code, got, want)
		}
	}
}

// A command that is bound to its history leaves the outbox with the Save that crosses, and that is told after the Save.
// Those behind it go on. After a rollback an earlier attempt may still run, so a Void takes its number.
func TestBoundCommandDoesNotCross(t *testing.T) {
	for _, c := range []struct {
		there        Pos
		free         uint64
		save, stored string
	}{
		{Pos{2, 30}, 4, "save -5 -6 +4:b", "done 0: 5 notapplied E_OUTDATED; send s0 4:b"},
		{Pos{1, 400}, 4, "save -5 -6 +4:void +5:void +6:b",
			"done 0: 5 unknown E_OUTDATED; send s0 4:void; send s0 5:void; send s0 6:b"},
		// it was decided before the histories parted, and is asked after
		{Pos{2, 30}, 6, "save -6 +6:b", "send s0 6:b"},
	} {
		lines := []Line{{DSeq: 5, Command: []byte("bound")}, {DSeq: 6, Command: []byte("b")}}
		r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 7, Through: 4,
			Lines: lines}, func(cfg *ClientConfig) {
			cfg.FollowRestore = true
			cfg.BoundToHistory = func(command []byte) bool { return string(command) == "bound" }
		})
		there := func(r *Reply) {
			r.Pos = c.there
			r.Expected = c.free
		}
		r.do(Tick{})
		r.do(r.answer(5, NotApplied, otherHistory, there))
		got := r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
		if !strings.HasPrefix(got, c.save+";") || strings.Contains(got, "done") ||
			strings.Contains(got, "5:bound") != (c.free > 5) {
			t.Errorf("at %v with %d free: %s", c.there, c.free, got)
		}
		r.stored(c.stored)
	}
}

// A server says E_BUSY before it compares epochs. A client without FollowRestore does not take that for
// leave to go on there.
func TestBusyRestoredClusterDoesNotMoveTheClient(t *testing.T) {
	r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4}, func(*ClientConfig) {})
	r.do(quick(1, "a"))
	r.do(r.answer(5, NotApplied, busy, func(r *Reply) { r.Pos = Pos{2, 30} }))
	if shown, _ := r.c.Shown(); shown != (Pos{1, 500}) {
		t.Errorf("the client shows %v, which the restored cluster does not refuse", shown)
	}
}

// The cluster goes back once more before a client without FollowRestore is resumed. The client still
// finds its free number.
func TestResumeAfterTwoRollbacks(t *testing.T) {
	r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4, History: History{Anchor: Anchor{500, 7}}},
		func(*ClientConfig) {})
	at := func(index uint64) func(*Reply) {
		return func(r *Reply) {
			r.Pos = Pos{1, index}
			r.Expected = 3
		}
	}
	r.do(quick(1, "a"))
	r.do(r.answer(5, NotApplied, otherHistory, at(400)))
	r.do(Resume{})
	r.do(r.answer(probeNumber, NotApplied, otherHistory, at(300)))
	if r.c.crossing != probing {
		t.Fatal("the client has stopped asking for its free number")
	}
	r.do(r.answer(probeNumber, NotApplied, string(SeqGap), at(300)))
	r.do(quick(2, "b"))
	if lines := r.c.Outbox(); len(lines) == 0 || lines[0].DSeq != 3 {
		t.Errorf("the outbox is %v, want it to begin with number 3", lines)
	}
}

// A fenced device's login gets an answer, also if the cluster has turned away a whole window of commands before it.
func TestLoginPassesCommandsThatWereTurnedAway(t *testing.T) {
	lines := []Line{{DSeq: 5, Command: []byte("a")}, {DSeq: 6, Command: []byte("b")}, {DSeq: 7, Command: []byte("c")}}
	r := newRig(t, ClientRecovered{NextDSeq: 8, Through: 4, Lines: lines}, func(cfg *ClientConfig) { cfg.Window = 2 })
	r.do(Tick{})
	r.do(r.answer(5, Rejected, fenced))
	login := quick(1, "login")
	login.Ahead = true
	login.Alone = true
	r.do(login)
	r.do(r.answer(6, NotApplied, string(NoSession)))
	r.do(r.answer(7, NotApplied, string(NoSession)))
	if n := &r.c.numbers[r.c.find(8)]; !n.sent {
		t.Error("the login has not left, and nothing before it will ever be decided")
	}
}

// The commands between one that was turned away and the login leave a window at a time.
func TestCommandsBeforeALoginKeepToTheWindow(t *testing.T) {
	rec := ClientRecovered{NextDSeq: 11, Through: 4}
	for dseq := uint64(5); dseq <= 10; dseq++ {
		rec.Lines = append(rec.Lines, Line{DSeq: dseq, Command: []byte("a")})
	}
	r := newRig(t, rec, func(cfg *ClientConfig) { cfg.Window = 2 })
	r.do(Tick{})
	r.do(r.answer(5, Rejected, fenced))
	login := quick(1, "login")
	login.Ahead = true
	login.Alone = true
	r.do(login)
	for dseq := uint64(6); dseq <= 10; dseq++ {
		r.do(r.answer(dseq, NotApplied, string(NoSession))) // the rig checks the window after each step
	}
	if n := &r.c.numbers[r.c.find(11)]; !n.sent {
		t.Error("the login has not left")
	}
}

// An attempt that left before the device saw anything lost may still run after the crossing. So its command keeps its
// number, and Voids take the numbers before it. Under a lower number it could run twice.
func TestCommandOnItsWayKeepsItsNumberAcrossARollback(t *testing.T) {
	rec := ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4, Current: true,
		History: History{Anchor: Anchor{500, 7}}}
	r := newRig(t, rec, func(c *ClientConfig) { c.FollowRestore = true })
	there := func(r *Reply) {
		r.Pos = Pos{1, 505}
		r.Expected = 5
	}
	r.do(quick(1, "a"))
	r.do(quick(2, "b"))
	r.do(r.answer(5, Applied, "", func(r *Reply) {
		r.Pos = Pos{1, 510}
		r.Check = 9
	}))
	r.do(quick(3, "c"))
	r.do(r.answer(7, NotApplied, otherHistory, there))
	r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
	l := r.c.Outbox()
	voidIsFirst := len(l) == 3 && l[0].DSeq == 5 && l[0].Void
	if !voidIsFirst || l[1].DSeq != 6 || string(l[1].Command) != "b" {
		t.Errorf("the outbox is %v, want a Void as number 5 and \"b\" as number 6", l)
	}
}

// The lost history answers a command whose repeat is on its way to the new one. That may still take the number. If "b"
// had it too, it would be refused, and "c" would run before it.
func TestAnsweredNumberIsNotGivenAgainAfterARollback(t *testing.T) {
	rec := ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4, Current: true,
		History: History{Anchor: Anchor{500, 7}}}
	r := newRig(t, rec, func(c *ClientConfig) { c.FollowRestore = true })
	there := func(r *Reply) {
		r.Pos = Pos{1, 505}
		r.Expected = 5
	}
	r.do(quick(1, "a"))
	late := r.answer(5, Applied, "", func(r *Reply) {
		r.Pos = Pos{1, 510}
		r.Check = 9
	})
	r.now = r.c.Deadline()
	r.do(Tick{})
	r.do(late)
	r.do(quick(2, "b"))
	r.do(quick(3, "c"))
	r.do(r.answer(6, NotApplied, otherHistory, there))
	r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
	l := r.c.Outbox()
	voidIsFirst := len(l) == 3 && l[0].DSeq == 5 && l[0].Void
	if !voidIsFirst || l[1].DSeq != 6 || string(l[1].Command) != "b" {
		t.Errorf("the outbox is %v, want a Void as number 5 and \"b\" as number 6", l)
	}
}

// A restarted client voids the lost numbers too, although its Through lags. MaxAhead of them are enough.
func TestLostNumbersAreVoidedAfterARestart(t *testing.T) {
	for lost, want := range map[uint64]int{0: 0, 1: 1, 3: 3, 200: MaxAhead} {
		rec := ClientRecovered{Pos: Pos{1, 900}, NextDSeq: 5 + lost, Through: 3 + lost}
		r := newRig(t, rec, func(c *ClientConfig) { c.FollowRestore = true })
		there := func(r *Reply) {
			r.Pos = Pos{1, 505}
			r.Expected = 5
		}
		r.do(Ask{ID: 1})
		r.do(r.answer(0, NotApplied, otherHistory, there))
		r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
		if got := len(r.c.Outbox()); got != want {
			t.Errorf("%d numbers are lost: %d Voids, want %d", lost, got, want)
		}
	}
}

// After a restart the client does not know which attempts are still on their way.
func TestRecoveredCommandKeepsItsNumberAcrossARollback(t *testing.T) {
	rec := ClientRecovered{Pos: Pos{1, 510}, NextDSeq: 7, Through: 5, Current: true,
		History: History{Anchor: Anchor{510, 9}},
		Lines:   []Line{{DSeq: 6, Command: []byte("b")}}}
	r := newRig(t, rec, func(c *ClientConfig) { c.FollowRestore = true })
	there := func(r *Reply) {
		r.Pos = Pos{1, 505}
		r.Expected = 5
	}
	r.do(Tick{})
	r.do(r.answer(6, NotApplied, otherHistory, there))
	r.do(r.answer(probeNumber, NotApplied, string(SeqGap), there))
	l := r.c.Outbox()
	voidIsFirst := len(l) == 2 && l[0].DSeq == 5 && l[0].Void
	if !voidIsFirst || l[1].DSeq != 6 || string(l[1].Command) != "b" {
		t.Errorf("the outbox is %v, want a Void as number 5 and \"b\" as number 6", l)
	}
}

// A late answer settles a number that was parked. Resume does not send it again.
func TestResumeLeavesSettledNumbers(t *testing.T) {
	r := newRig(t, ClientRecovered{NextDSeq: 6, Through: 4, Lines: []Line{{DSeq: 5, Command: []byte("a")}}},
		func(*ClientConfig) {})
	r.do(Tick{})
	late := r.answer(5, Applied, "")
	r.do(r.answer(5, NotApplied, string(NoSession)))
	r.do(late)
	r.do(Resume{})
	if err := r.c.Check(); err != nil {
		t.Error(err)
	}
}

// A restored cluster refuses a command and a read. If the second refusal comes after Resume, it is no
// news of a rollback.
func TestLateRefusalAfterResume(t *testing.T) {
	r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4}, func(*ClientConfig) {})
	restored := func(r *Reply) { r.Pos = Pos{2, 30} }
	r.do(quick(1, "a"))
	r.do(Ask{ID: 2})
	late := r.answer(0, NotApplied, otherHistory, restored)
	r.do(r.answer(5, NotApplied, otherHistory, restored))
	r.do(Resume{})
	r.do(late)
	if r.c.Stopped() != "" {
		t.Fatalf("the client stops again, with %s", r.c.Stopped())
	}
	r.now = r.c.Deadline()
	r.do(Tick{})
	if got := r.do(r.answer(0, Applied, "", restored)); !strings.HasPrefix(got, "done 2:") {
		t.Errorf("the read goes on: %q", got)
	}
}

// Two servers answer attempts that were under way together, and a rollback may lie between them. The client takes the
// first reply. Whatever the other server says, the client keeps its anchor, and asks again with it.
func TestRepliesOfTwoServersDoNotMixHistories(t *testing.T) {
	at := func(index, check uint64) func(*Reply) {
		return func(r *Reply) {
			r.Pos = Pos{1, index}
			r.Check = check
		}
	}
	for _, c := range []struct {
		dseq       uint64
		class      Class
		code, want string
	}{
		{5, Applied, "", ""},
		{6, Applied, "", "send s1 6:b"},
		{6, Rejected, fenced, "send s1 6:b"},
		{6, NotApplied, string(SeqGap), "send s1 6:b"},
		{0, Applied, "", "send s1 0:?"},
	} {
		r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4, Current: true,
			History: History{Anchor: Anchor{500, 7}}}, nil)
		r.do(quick(1, "a"))
		r.do(quick(2, "b"))
		r.do(Ask{ID: 3, Query: []byte("?")})
		first := r.answer(5, Applied, "", at(501, 8))
		r.now = r.c.Deadline()
		r.do(Tick{})
		r.do(first)
		r.want(r.answer(c.dseq, c.class, c.code, at(502, 9), expected(5)), c.want)
		if _, anchor := r.c.Shown(); anchor != (Anchor{501, 8}) {
			t.Errorf("%+v: the client shows %v", c, anchor)
		}
		if c.want == "" {
			continue
		}
		if got := r.do(r.answer(c.dseq, Applied, "", at(502, 9))); !strings.HasPrefix(got, "done") {
			t.Errorf("%+v: the reply to the new attempt gives %q", c, got)
		}
	}
}
