package logsurvey

import (
	"slices"
	"testing"
	"time"

	"parley/core/raft"
)

const pledgeFor = 10 * time.Second

// pair is server 1, which makes promises about server 3, and server 2, which holds them.
type pair struct {
	now            time.Duration
	sender, holder Promises
	refusing       []raft.ID
}

var threeVoters = raft.Founders([]raft.ID{1, 2, 3})

func newPledges(self raft.ID, run uint64, now time.Duration, inherited ...raft.ID) Promises {
	return NewPromises(PromiseConfig{Self: self, Run: run, AbsentAfter: time.Minute, Duration: pledgeFor,
		Inherited: inherited, StartedMs: now.Milliseconds()}, now)
}

func newPair(silence time.Duration) *pair {
	p := &pair{sender: newPledges(1, 10, 0), holder: newPledges(2, 20, 0)}
	p.run(silence, true)
	return p
}

func (p *pair) run(d time.Duration, linked bool) {
	for end := p.now + d; p.now < end; {
		p.now += pledgeFor / roundsPerDuration
		p.sender.Stored(p.sender.ToStore(), p.now.Milliseconds())
		for _, id := range p.sender.Round(p.now, threeVoters, []raft.ID{3}, p.refusing, 1, at(10)) {
			if n := p.sender.Notice(id, p.now); linked && id == 2 {
				p.holder.Receive(1, p.sender.cfg.Run, n, p.now)
				p.sender.Receive(2, p.holder.cfg.Run, p.holder.Notice(1, p.now), p.now)
			}
		}
	}
}

// A holder returns a promise only while it binds its sender, and the sender is bound no longer than necessary.
func TestPledgeIsReturnedOnlyWhileItBinds(t *testing.T) {
	const long = time.Minute + 2*time.Second
	for _, c := range []struct {
		name              string
		silence           time.Duration
		then              func(*pair)
		returned, ignores bool
	}{
		{"short silence", 30 * time.Second, func(*pair) {}, false, false},
		{"long silence", long, func(*pair) {}, true, true},
		{"holder briefly cut off", long, func(p *pair) { p.run(8*time.Second, false) }, true, true},
		{"almost expired", long, func(p *pair) { p.run(9*time.Second, false) }, false, true},
		{"expired", long, func(p *pair) { p.run(pledgeFor, false) }, false, false},
		{"withdrawn", long, func(p *pair) { p.sender.RecordMessage(3, p.now); p.run(time.Second, true) }, false, false},
		{"withdrawal lost", long, func(p *pair) { p.sender.RecordMessage(3, p.now); p.run(time.Second, false) }, true, true},
		{"refuses connections", long, func(p *pair) { p.refusing = []raft.ID{3}; p.run(time.Second, true) }, false, false},
		{"refuses, then is silent", 0, func(p *pair) {
			p.refusing = []raft.ID{3}
			p.run(long, true)
			p.refusing = nil
			p.run(time.Second, true)
		}, true, true},
		{"holder restarted", long, func(p *pair) { p.holder = newPledges(2, 21, p.now) }, false, true},
		{"another run came first", long, func(p *pair) { p.holder.PreviousPromise(1, 11, p.now) }, false, true},
		{"late notice after another run", long, func(p *pair) {
			late := p.sender.Notice(2, p.now)
			p.holder.PreviousPromise(1, 11, p.now)
			p.holder.Receive(1, 10, late, p.now)
		}, false, true},
	} {
		p := newPair(c.silence)
		c.then(p)
		returned := p.holder.PreviousPromise(1, 12, p.now) != nil
		if ignores := p.sender.Ignores(3, p.now); returned != c.returned || ignores != c.ignores {
			t.Errorf("%s: returned %t, ignores %t, want %t and %t", c.name, returned, ignores, c.returned, c.ignores)
		}
	}
}

// Nothing is promised before the next run is sure to inherit it.
func TestPledgeWaitsForTheDisk(t *testing.T) {
	p := newPair(2 * time.Minute)
	p.sender.Stored(nil, p.now.Milliseconds())
	if n := p.sender.Notice(2, p.now); n.Pledge != nil {
		t.Errorf("pledged %+v", n.Pledge)
	}
}

// The next run ignores the absent voter until the holder responds or the promise has expired.
func TestPledgeBindsTheNextRun(t *testing.T) {
	for linked, want := range map[bool]time.Duration{true: 500 * time.Millisecond, false: pledgeFor} {
		p := newPair(2 * time.Minute)
		began := p.now
		p.sender = newPledges(1, 11, p.now, p.sender.ToStore()...)
		for p.sender.Ignores(3, p.now) {
			p.run(time.Millisecond, linked)
		}
		if got := p.now - began; got != want {
			t.Errorf("linked: %t: ignored for %v, want %v", linked, got, want)
		}
	}
}

// A peer that never sends a notice, such as version 0.7, gets no promise, so the next run has nothing to inherit.
func TestUnsentPledgeIsNotStored(t *testing.T) {
	p := newPair(0)
	p.run(2*time.Minute, false)
	if ids := p.sender.ToStore(); len(ids) > 0 {
		t.Errorf("stored %v", ids)
	}
}

// A server promises only if it forms a quorum both with the absent voters and with the holders.
func TestPledgeNeedsBothQuorums(t *testing.T) {
	ids := []raft.ID{1, 2, 3, 4, 5}
	for _, c := range []struct {
		voters, absent int
		want           bool
	}{{2, 1, false}, {3, 1, true}, {4, 1, false}, {4, 2, false}, {5, 1, false}, {5, 2, true}, {5, 3, false}} {
		p := newPledges(1, 10, 0)
		p.Receive(2, 20, &Notice{}, 0)
		for now := time.Duration(0); now < 2*time.Minute; now += time.Second {
			p.Round(now, raft.Founders(ids[:c.voters]), ids[c.voters-c.absent:c.voters], nil, 1, at(10))
		}
		if got := p.ToStore(); (len(got) > 0) != c.want {
			t.Errorf("%d of %d voters are absent: pledged to ignore %v", c.absent, c.voters, got)
		}
	}
}

// After an unreadable list, any peer may be absent and any may be a holder.
func TestUnknownInheritanceBindsUntilAllVotersRespond(t *testing.T) {
	members := threeVoters
	for _, c := range []struct {
		responding []raft.ID
		after      time.Duration
		ignores    bool
	}{{[]raft.ID{3}, time.Second, true}, {[]raft.ID{3}, pledgeFor, false}, {[]raft.ID{2, 3}, time.Second, false}} {
		p := newPledges(1, 10, 0, UnknownAbsent)
		for _, id := range c.responding {
			p.Receive(id, 20, &Notice{EchoRun: 10}, 0)
		}
		p.Round(c.after, members, nil, nil, 1, at(10))
		if p.Ignores(3, c.after) != c.ignores || (len(p.Blockers(c.after, members)) > 0) != c.ignores {
			t.Errorf("%+v: waiting for %v", c, p.Blockers(c.after, members))
		}
	}
}

// Server 1 of five restarts with ten entries. Servers 2 and 3 report, and 4 and 5 are silent.
func TestPledgesMustCoverEverySilentVoter(t *testing.T) {
	members := raft.Founders([]raft.ID{1, 2, 3, 4, 5})
	full := &Pledge{Absent: []raft.ID{4, 5}, Term: 1, Last: at(10)}
	for _, c := range []struct {
		name   string
		pledge *Pledge // returned by server 3
		last   raft.Index
		want   []raft.ID
	}{
		{"both holders", full, 10, nil},
		{"one holder", nil, 10, []raft.ID{4, 5}},
		{"one absent voter", &Pledge{Absent: []raft.ID{4}, Last: at(10)}, 10, []raft.ID{4, 5}},
		{"entries before the pledge are missing", &Pledge{Absent: full.Absent, Last: at(11)}, 10, []raft.ID{4, 5}},
		{"the holder has more entries", full, 11, []raft.ID{3, 4, 5}},
	} {
		s := New(1, wait)
		s.Include(members)
		s.Record(2, &Report{Term: 1, Last: at(10)}, members)
		s.RecordPromise(2, full)
		s.Record(3, &Report{Term: 1, Last: at(c.last)}, members)
		if c.pledge != nil {
			s.RecordPromise(3, c.pledge)
		}
		if got := s.PeersBlockingVote(at(10), members); !slices.Equal(got, c.want) {
			t.Errorf("%s: waiting for %v, want %v", c.name, got, c.want)
		}
	}
}
