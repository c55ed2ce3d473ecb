package realnet

import (
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/server/latency"
	"parley/internal/sys/disk"
	"parley/realnet/wire"
)

// Latencies is for the tests outside the package.
func (g *Gateway) Latencies() *latency.Set { return g.server.cfg.Latencies }

// Each answer to a send has its outcome, but for a redirect. One that never comes is a failure, once.
func TestOutcomesOfSends(t *testing.T) {
	const late = sendReplyTimeout + time.Second
	for _, c := range []struct {
		reply replica.Reply
		after time.Duration
		want  string
	}{
		{replica.Reply{}, time.Second, "stored"},
		{replica.Reply{Replayed: true}, time.Second, "repeated"},
		{replica.Reply{Code: string(chat.NoSuchRoom)}, time.Second, "refused"},
		{replica.Reply{Code: string(replica.Rate)}, time.Second, "limited"},
		{replica.Reply{Code: string(replica.NoSpace)}, time.Second, "failed"},
		{replica.Reply{Code: string(replica.Unavailable)}, time.Second, "failed"},
		{replica.Reply{Code: string(replica.NotLeader)}, time.Second, "failed"},
		{replica.Reply{Code: string(replica.NotLeader), Leader: 2}, time.Second, ""},
		{replica.Reply{}, late, "failed"},
	} {
		times := newSendTimes(new(latency.Set))
		times.arrived(&replica.Call{Command: chat.Send{}}, time.Hour)
		times.sweep(time.Hour + c.after)
		times.answered(&c.reply, time.Hour+c.after)
		times.sweep(2 * time.Hour)
		got := ""
		for outcome := range times.latencies.Sends {
			if n, sum, _ := times.latencies.Sends[outcome].Read(); n > 0 {
				got += latency.Outcome(outcome).String()
				if n != 1 || sum != c.after.Seconds() {
					t.Errorf("%q after %v is counted %d times, with %v s", c.reply.Code, c.after, n, sum)
				}
			}
		}
		if got != c.want {
			t.Errorf("%q after %v is %q, want %q", c.reply.Code, c.after, got, c.want)
		}
	}
}

// termsLog has the term of each entry, from index 0 on. It has written the first.
type termsLog []raft.Term

func (termsLog) Stored() (saved, written raft.Index) { return 1, 1 }

func (l termsLog) Mark(i raft.Index) (raft.Mark, bool) {
	if int(i) >= len(l) {
		return raft.Mark{}, false
	}
	return raft.Mark{Index: i, Term: l[i]}, true
}

func pushAt(index raft.Index) *replica.Push {
	return &replica.Push{Event: chat.Event{Kind: chat.MessageEvent}, Message: &chat.Message{},
		Pos: replica.Pos{Index: index}}
}

// A delivery begins when its entry arrives, and anew if a leader replaces that. History has no beginning.
func TestDeliveryBeginsWithItsEntry(t *testing.T) {
	var a logArrivals
	for now, log := range []termsLog{{0, 1}, {0, 1, 1, 1}, {0, 1, 1, 1}, {0, 1, 1, 1, 1}, {0, 1, 1, 1, 2, 2}} {
		a.note(log, time.Duration(now))
	}
	for feed, want := range map[feedStart][]time.Duration{
		{}:                  {0, 1, 1, 4, 4, untimed},
		{applied: 2, at: 3}: {untimed, untimed, 3, 4, 4, untimed},
	} {
		var got []time.Duration
		for i := range raft.Index(6) {
			got = append(got, a.deliveryBegin(pushAt(i+1), feed))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: they begin at %d, want %d", feed, got, want)
		}
	}
}

// A delivery ends when its frame has left, not when it is taken from the outbox. What a session drops is not counted.
func TestDeliveryEndsWhenItHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{started: time.Now(), cfg: ServerConfig{Latencies: new(latency.Set)}}
		o := outbox{all: new(atomic.Int64), mostInAll: maxPushed, deliveries: openDeliveries{server: s}}
		o.push(&wire.Push{}, true, 0)
		o.push(&wire.Push{}, true, untimed)
		o.take()
		o.push(&wire.Push{}, true, 0)
		time.Sleep(2 * time.Second)
		o.sent()
		o.take()
		o.end()
		o.sent()
		if n, sum, _ := s.cfg.Latencies.Deliveries.Read(); n != 1 || sum != 2 {
			t.Errorf("%d deliveries have taken %v s, want one of 2 s", n, sum)
		}
	})
}

// Timing a message allocates nothing.
func TestTimingAllocatesNothing(t *testing.T) {
	s := &Server{cfg: ServerConfig{Latencies: new(latency.Set)}}
	sends := newSendTimes(s.cfg.Latencies)
	deliveries := openDeliveries{server: s}
	call := replica.Call{Command: chat.Send{}}
	terms := make(termsLog, 2)
	var log raftLogView = &terms
	var arrivals logArrivals
	push := pushAt(1)
	allocations := testing.AllocsPerRun(3*maxArrivalBatches, func() {
		call.ID++
		terms = append(terms, 0)
		sends.arrived(&call, 0)
		arrivals.note(log, 0)
		sends.answered(&replica.Reply{ID: call.ID}, 0)
		deliveries.begins = append(deliveries.begins, arrivals.deliveryBegin(push, feedStart{}))
		deliveries.taken = 1
		deliveries.sent()
	})
	if allocations > 0 || len(arrivals.batches) > maxArrivalBatches {
		t.Errorf("%v allocations for each message, and %d runs are kept", allocations, len(arrivals.batches))
	}
}

// slowSyncs is a disk whose files take two seconds for a sync, until a given time.
type slowSyncs struct {
	disk.System
	until time.Time
}

type slowFile struct {
	disk.File
	until time.Time
}

func (d slowSyncs) Open(path string, flag int) (disk.File, error) {
	f, err := d.System.Open(path, flag)
	return slowFile{f, d.until}, err
}

func (f slowFile) Sync() error {
	if time.Now().Before(f.until) {
		time.Sleep(2 * time.Second)
	}
	return nil
}

// An idle server says that its disk is slow for as long as it is, and for a minute more. Then it stops testing it.
func TestIdleServerKnowsWhetherItsDiskIsSlow(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const slowFor = 11 * time.Minute
		cfg := ServerConfig{Dir: dir, Latencies: new(latency.Set), Disk: slowSyncs{until: time.Now().Add(slowFor)}}
		l := &loop{Server: &Server{cfg: cfg, started: time.Now(), inbox: make(chan happening)}}
		l.saveTimes.now = l.now
		l.saveTimes.installs = true
		l.noteSave(time.Minute)
		if l.saveTimes.p99() != 0 {
			t.Error("the installation of a snapshot counts as a slow sync")
		}
		l.saveTimes.installs = false
		l.noteSave(2 * time.Second)
		for looks := time.Tick(time.Second); l.now() < slowFor+syncWindow+diskProbeDelay; {
			select {
			case h := <-l.inbox:
				h.reached()
			case <-looks:
			}
			if l.now() < slowFor && l.saveTimes.p99() <= latency.SlowSync {
				t.Fatalf("after %v the disk counts as quick", l.now())
			}
		}
		left, _ := os.ReadDir(dir)
		if r := &l.saveTimes; r.p99() > latency.SlowSync || r.isProbing || r.n != 2 || len(left) > 0 {
			t.Errorf("p99 %v, probing %t, %d saves, files %v", r.p99(), r.isProbing, r.n, left)
		}
	})
}

// Callers share a test of the disk, so asking often causes no more syncs. A slow disk passes only with a quick sync.
func TestDiskTestIsSharedAndExpires(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := &Server{cfg: ServerConfig{Dir: dir, Disk: slowSyncs{until: time.Now().Add(time.Minute)}},
			started: time.Now()}
		for _, c := range []struct {
			askedMs, answeredMs int64
			overdue             bool
		}{
			{0, 1000, true},
			{1500, 1500, true}, // the same sync
			{2500, 2500, true}, // it has ended at 2000, too late
			{3000, 4000, true}, // a new one
			{60_000, 60_000, false},
		} {
			time.Sleep(time.Duration(c.askedMs)*time.Millisecond - s.now()) // moves synctest's clock
			s.diskTest.testDisk(t.Context(), &s.streams, s.syncProbeFile)
			if s.now().Milliseconds() != c.answeredMs || s.diskTest.isOverdue() != c.overdue {
				t.Errorf("asked at %d ms: answered at %v, overdue %t", c.askedMs, s.now(), s.diskTest.isOverdue())
			}
		}
		s.streams.Wait()
	})
}
