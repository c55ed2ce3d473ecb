package raft

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// production starts three healthy servers with production's settings, and returns when n1 leads.
func production(seed uint64) *world { return productionOf(3, seed) }

func productionOf(servers int, seed uint64) *world {
	w := newWorld(seed, servers)
	w.calm = true
	w.production = true
	for _, n := range w.nodes {
		w.start(n)
	}
	w.run(time.Second)
	return w
}

// work proposes one entry per second, and returns the number of committed entries and of elections.
func (w *world) work(d time.Duration) (Index, Term) {
	committed := w.committed()
	term := w.savedTerm()
	for range d / time.Second {
		if l := w.leader(); l != nil {
			w.propose(l, 1)
		}
		w.run(w.now + time.Second)
	}
	return w.committed() - committed, w.savedTerm() - term
}

// savedTerm is the highest term on any disk.
func (w *world) savedTerm() (last Term) {
	for _, n := range w.nodes {
		last = max(last, n.store.hard.Term)
	}
	return last
}

// A slow majority elects a leader and keeps it. A minute after the slow period, failover is fast again.
func TestSlowMajorityKeepsCommitting(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name       string
		syncs      [3]time.Duration
		roundTrip  time.Duration
		leaderDies bool
		terms      Term
	}{
		{name: "slow voter", syncs: [3]time.Duration{2: 5000 * ms}, leaderDies: true, terms: 2},
		{name: "slow candidate", syncs: [3]time.Duration{1: 5000 * ms}, leaderDies: true, terms: 2},
		{name: "slow leader", syncs: [3]time.Duration{0: 5000 * ms}, terms: 1},
		{name: "shared storage", syncs: [3]time.Duration{5000 * ms, 5000 * ms, 5000 * ms}},
		{name: "distant", roundTrip: 1000 * ms, leaderDies: true, terms: 4},
		{name: "slow and distant", syncs: [3]time.Duration{0, 2000 * ms, 3000 * ms}, roundTrip: 700 * ms,
			leaderDies: true, terms: 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(3) {
				w := production(seed)
				w.distance = c.roundTrip / 2
				for i, n := range w.nodes {
					n.sync = c.syncs[i]
				}
				if c.leaderDies {
					w.crash(w.nodes[0])
				}
				if _, terms := w.work(30 * time.Second); terms > c.terms {
					t.Errorf("seed %d: %d elections to adapt, want at most %d", seed, terms, c.terms)
				}
				if entries, terms := w.work(time.Minute); entries < 50 || terms > 0 {
					t.Fatalf("seed %d: %d of 60 entries are committed, with %d elections; %v",
						seed, entries, terms, w.fail)
				}
				w.distance = 0
				for _, n := range w.nodes {
					n.sync = 0
					w.start(n)
				}
				w.work(time.Minute)
				if took := w.replaced(); took > 400*ms || w.fail != nil {
					t.Errorf("seed %d: failover takes %v after the slow period; %v", seed, took, w.fail)
				}
			}
		})
	}
}

// Adaptive timeouts do not delay failover on healthy hardware.
func TestAdaptiveFailoverIsAsFast(t *testing.T) {
	const withFixedTimeouts = 201 * time.Millisecond // the mean of these seeds before timeouts were adaptive
	var total time.Duration
	for seed := range uint64(50) {
		total += production(seed).replaced()
	}
	if mean := total / 50; mean > withFixedTimeouts*105/100 {
		t.Errorf("mean failover takes %v, want at most 5%% more than %v", mean, withFixedTimeouts)
	}
}

// Distant servers whose disks are all full do not pass the leadership around.
func TestFullServersKeepTheirLeader(t *testing.T) {
	w := production(1)
	w.distance = 60 * time.Millisecond
	for _, n := range w.nodes {
		w.step(n, Room{Full: true})
	}
	if _, terms := w.work(10 * time.Second); terms > 1 || w.leader() == nil || w.fail != nil {
		t.Errorf("%d elections: %s %v", terms, w.roles(), w.fail)
	}
}

// A new leader commits its no-op, and can therefore serve reads, although full followers lack the entries before it.
func TestFullServersTakeAnInheritedTail(t *testing.T) {
	w := production(3)
	leader := w.nodes[0]
	w.step(w.nodes[1], Room{Full: true})
	w.crash(w.nodes[2])
	tail := w.propose(leader, 3).First
	w.run(w.now + 100*time.Millisecond)
	if tail == 0 || w.committed() >= tail {
		t.Fatalf("entry %d should be uncommitted", tail)
	}
	w.crash(leader)
	w.start(leader)
	w.step(leader, Room{Full: true})
	w.run(w.now + 5*time.Second)
	if w.committed() < tail+3 || w.fail != nil {
		t.Errorf("committed up to %d, want %d: %v", w.committed(), tail+3, w.fail)
	}
}

// withSlowFollower returns a cluster in which n1 leads, and n2 has caught up on a disk that takes five seconds.
func withSlowFollower() *world {
	w := production(3)
	w.nodes[1].sync = 5 * time.Second
	w.work(6 * time.Second)
	w.run(w.now + 5*time.Second)
	return w
}

// A failed handover to a slow follower blocks writes no longer than a failed handover to a fast one.
func TestFailedHandoverEndsQuickly(t *testing.T) {
	freeze := func(w *world) { w.nodes[1].paused = never }
	for name, c := range map[string]struct {
		behind bool
		after  time.Duration
		fault  func(*world)
	}{
		"freezes while catching up": {true, time.Second, freeze},
		"freezes before the order":  {false, 0, freeze},
		"freezes while campaigning": {false, time.Second, freeze},
		"declines":                  {false, 0, func(w *world) { w.step(w.nodes[1], Unfit{}) }},
	} {
		w := withSlowFollower()
		leader := w.nodes[0]
		if c.behind {
			w.propose(leader, 1)
		}
		w.step(leader, Transfer{To: 2})
		w.run(w.now + c.after)
		if leader.m.Transferring() != 2 {
			t.Errorf("%s: the handover ended before the fault", name)
		}
		c.fault(w)
		w.run(w.now + 260*time.Millisecond)
		if p := w.propose(leader, 1); p.Refused != NotRefused || w.fail != nil {
			t.Errorf("%s: got %+v; %v", name, p, w.fail)
		}
	}
}

// A leader chooses a fast successor. A slow successor that is requested by name still wins, although
// writes keep coming.
func TestHandoverWithSlowFollower(t *testing.T) {
	for to, want := range map[ID]ID{0: 3, 2: 2} {
		w := withSlowFollower()
		w.step(w.nodes[0], Transfer{To: to})
		if _, terms := w.work(6 * time.Second); terms != 1 || w.leaders[w.savedTerm()] != want || w.fail != nil {
			t.Errorf("transfer to %v: %d elections, %s; %v", to, terms, w.roles(), w.fail)
		}
	}
}

// A read that waits out a partition does not make later reads wait longer.
func TestPartitionIsNotReadLatency(t *testing.T) {
	for _, bothWays := range []bool{true, false} {
		w := production(3)
		follower := w.nodes[2]
		w.cut[[2]ID{3, 1}] = true
		w.cut[[2]ID{1, 3}] = bothWays
		w.read(follower)
		w.run(w.now + 5*time.Second)
		clear(w.cut)
		w.run(w.now + time.Second)
		if wait := follower.m.ReadTimeout(); w.granted != 1 || wait > time.Second {
			t.Errorf("both ways: %t; %d reads granted, and the next may wait for %v", bothWays, w.granted, wait)
		}
	}
}

// A follower whose link stalls again and again stops suspecting its leader, until the link has been steady for a while.
func TestFollowerAdaptsToRepeatedStalls(t *testing.T) {
	w := production(3)
	for i, step := range []struct {
		steady   time.Duration
		suspects bool
	}{{0, true}, {time.Second, true}, {time.Second, false}, {5 * time.Second, false}, {10 * time.Second, true}} {
		w.run(w.now + step.steady)
		w.cut[[2]ID{1, 3}] = true
		w.run(w.now + 3*time.Second)
		if suspects := w.nodes[2].m.leader == 0; suspects != step.suspects || w.fail != nil {
			t.Errorf("stall %d: suspects the leader: %t; %v", i, suspects, w.fail)
		}
		clear(w.cut)
	}
}

// Five voters with equally slow disks recover from a split vote and keep the winner, even if the disks are full.
func TestSlowVotersAgreeOnALeader(t *testing.T) {
	for seed := range uint64(20) {
		w := newWorld(seed, 5)
		w.calm = true
		w.production = true
		w.fsync = time.Second
		for _, n := range w.nodes {
			n.sync = 3 * time.Second
			w.start(n)
			w.step(n, Room{Full: seed%2 == 0})
		}
		for _, n := range w.nodes { // the first term has no winner
			n.m.campaign(false)
			w.step(n, Tick{})
		}
		w.run(40 * time.Second)
		if w.leader() == nil || w.savedTerm() > 2 || w.fail != nil {
			t.Errorf("seed %d: %s %v", seed, w.roles(), w.fail)
		}
	}
}

// A follower notices that it gets only heartbeats because the leader cannot hear it.
func TestUnheardFollowerIsStuck(t *testing.T) {
	w := production(3)
	for _, cut := range []bool{true, false} {
		w.cut[[2]ID{3, 1}] = cut
		w.step(w.nodes[0], PeerDown{Peer: 3})
		w.work(3 * time.Second)
		if stuck := w.nodes[2].m.Stuck(); stuck != cut || w.nodes[1].m.Stuck() {
			t.Errorf("cut: %t, stuck: %t", cut, stuck)
		}
	}
}

// A follower with a slow disk is stuck only if the leader's window keeps it from receiving entries as fast as they commit.
func TestFollowerThatFallsBehindIsStuck(t *testing.T) {
	const ( // the seed selects the window
		smallWindow = 1
		fullWindow  = 3
	)
	for _, seed := range []uint64{smallWindow, fullWindow} {
		w := production(seed)
		w.nodes[2].sync = 500 * time.Millisecond
		wasStuck := false
		for range 1000 {
			w.propose(w.leader(), 1)
			w.run(w.now + 50*time.Millisecond)
			if wasStuck && !w.nodes[2].m.Stuck() {
				t.Fatalf("seed %d: at %v, the follower is no longer stuck although it is still behind", seed, w.now)
			}
			wasStuck = w.nodes[2].m.Stuck()
		}
		if wasStuck != (seed == smallWindow) || w.fail != nil {
			t.Errorf("seed %d: stuck: %t, %v", seed, wasStuck, w.fail)
		}
		w.run(w.now + 10*time.Minute)
		if w.nodes[2].m.Stuck() {
			t.Errorf("seed %d: the follower is still stuck long after the last proposal", seed)
		}
	}
}

// loseAndRetransmit makes each link an ordered stream, on which a lost packet also delays the messages behind it.
func (w *world) loseAndRetransmit(lossInMille uint64) {
	blockedUntil := map[[2]ID]time.Duration{}
	w.linkDelay = func(from, to ID) time.Duration {
		leaves := w.now
		for losses := 0; losses < 2 && w.chance(lossInMille); losses++ {
			leaves += 2*w.distance + 200*time.Millisecond
		}
		link := [2]ID{from, to}
		blockedUntil[link] = max(blockedUntil[link]+1, leaves)
		return blockedUntil[link] - w.now
	}
}

// At the longest supported round trip and the highest supported packet loss, the leader stays for minutes.
func TestLeaderStaysOnDistantLossyLinks(t *testing.T) {
	for _, servers := range []int{3, 5} {
		w := productionOf(servers, 3)
		w.distance = 480 * time.Millisecond
		w.loseAndRetransmit(100)
		w.work(time.Minute)
		term := w.savedTerm()
		for range 1800 { // more messages mean more retransmissions
			if l := w.leader(); l != nil {
				w.propose(l, 1)
			}
			w.run(w.now + 100*time.Millisecond)
		}
		if elections := w.savedTerm() - term; elections > 0 || w.committed() < 1800 || w.fail != nil {
			t.Errorf("%d servers: %d commits and %d elections; %v", servers, w.committed(), elections, w.fail)
		}
	}
}

// If only two servers remain, each can make the other's campaign fail. The one that gives way must wait until the
// other's request for votes can have arrived.
func TestTwoDistantServersDoNotKeepSplittingTheVote(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(20) {
		w := production(seed)
		w.distance = 2 * time.Second // stands in for a round trip of one second with retransmissions
		for _, n := range w.nodes {
			n.sync = time.Second
		}
		w.crash(w.leader())
		if _, elections := w.work(2 * time.Minute); elections > 6 || w.fail != nil {
			t.Errorf("seed %d: %d elections; %v", seed, elections, w.fail)
		}
	}
}

// With 1% packet loss, both links rarely stall at once, so the leader must expect that from the stalls of single links.
// A few elections remain, because followers keep their short timeouts for the sake of failover.
func TestLeaderMostlyStaysOnNearbyLossyLinks(t *testing.T) {
	tier.Slow(t)
	total := Term(0)
	for seed := range uint64(10) {
		w := production(seed)
		w.loseAndRetransmit(10)
		w.work(time.Minute)
		_, elections := w.work(3 * time.Minute)
		total += elections
		if w.fail != nil {
			t.Fatal(w.fail)
		}
	}
	if total > 3 {
		t.Errorf("%d elections in 30 minutes", total)
	}
}

// On slow disks an election stops writes for many seconds, so an occasional retransmission must not cause one.
func TestLeaderWithSlowDisksWaitsForRetransmissions(t *testing.T) {
	w := production(3)
	w.loseAndRetransmit(10)
	for _, n := range w.nodes {
		n.sync = 5 * time.Second
	}
	w.work(time.Minute)
	if committed, elections := w.work(5 * time.Minute); committed < 280 || elections > 0 || w.fail != nil {
		t.Errorf("%d commits and %d elections in five minutes; %v", committed, elections, w.fail)
	}
}

// A stalled link must not make a follower's disk look fast, or leadership would circulate among equally slow servers.
func TestStalledLinkDoesNotHideSlowDisk(t *testing.T) {
	w := production(3)
	for _, n := range w.nodes {
		n.sync = 2 * time.Second
	}
	w.work(time.Minute)
	leader := w.leader()
	var stalledUntil time.Duration
	w.linkDelay = func(from, _ ID) time.Duration {
		if from != leader.id && w.now < stalledUntil {
			stalledUntil++ // keeps the order
			return stalledUntil - w.now
		}
		return time.Millisecond
	}
	w.run(w.now + 5*time.Second)
	for _, stallMs := range []time.Duration{120, 300, 800, 1900} { // gradually, so that the leader stays
		w.propose(leader, 1)
		stalledUntil = w.now + stallMs*time.Millisecond
		w.run(w.now + 3*time.Second)
	}
	latency := leader.m.leading.peers[0].latency.estimate(leader.m.now)
	if w.leader() != leader || latency < time.Second || w.fail != nil {
		t.Errorf("the leader expects a save to take %v: %s; %v", latency, w.roles(), w.fail)
	}
}

// Responses from a minority don't extend a leader's wait for its quorum beyond the 1.6 s of patience.go.
func TestMinorityDoesNotExtendQuorumWait(t *testing.T) {
	w := productionOf(5, 3)
	leader := w.nodes[0]
	if w.leader() != leader {
		t.Fatalf("n1 has not won: %s", w.roles())
	}
	for _, n := range w.nodes[2:] {
		n.paused = never
	}
	w.run(w.now + 2*time.Second)
	if leader.m.role == Leader || w.fail != nil {
		t.Errorf("n1 should have stepped down: %s; %v", w.roles(), w.fail)
	}
}

// A remote winner hands over whether the first response comes from the server that elected it or from the other one.
func TestRemoteWinnerHandsOverAfterAnyResponse(t *testing.T) {
	for _, isVoterFirst := range []bool{true, false} {
		w := production(3)
		remote := w.nodes[0]
		remote.far = 1200 * time.Millisecond
		w.cut[[2]ID{2, 3}] = true // so that the others can win only by a transfer
		w.cut[[2]ID{3, 2}] = true
		w.crash(w.nodes[1])
		w.crash(w.nodes[2])
		w.work(3 * time.Second)
		w.propose(remote, 1)
		w.start(w.nodes[1])
		w.start(w.nodes[2])
		for remote.m.leading.transfer.to == 0 && w.now < 2*time.Minute {
			for _, n := range w.nodes[1:] {
				n.far = 0
				if remote.m.role == Leader && remote.m.votedBy(n.id) != isVoterFirst {
					n.far = 100 * time.Millisecond
				}
			}
			w.run(w.now + 10*time.Millisecond)
		}
		if remote.m.leading.transfer.to == 0 || w.fail != nil {
			t.Errorf("voter first: %t; n1 has not begun to hand over: %s; %v", isVoterFirst, w.roles(), w.fail)
		}
	}
}

// A server that wins although it is very far from the others hands over, unless all of them are that far apart.
func TestRemoteWinnerHandsOver(t *testing.T) {
	const oneWay = 1200 * time.Millisecond
	w := production(3)
	w.nodes[0].far = oneWay
	w.cut[[2]ID{2, 3}] = true // so that only n1 can win
	w.cut[[2]ID{3, 2}] = true
	w.crash(w.nodes[1])
	w.crash(w.nodes[2])
	w.work(3 * time.Second)
	w.propose(w.nodes[0], 1)
	w.start(w.nodes[1])
	w.start(w.nodes[2])
	for w.leader() == nil && w.now < time.Minute {
		w.run(w.now + 10*time.Millisecond)
	}
	if w.leader() != w.nodes[0] {
		t.Fatalf("n1 has not won: %s", w.roles())
	}
	clear(w.cut)
	w.work(20 * time.Second)
	if w.leader() == nil || w.leader() == w.nodes[0] || w.fail != nil {
		t.Errorf("a nearby server should lead: %s; %v", w.roles(), w.fail)
	}

	w.nodes[0].far = 0
	w.distance = oneWay
	w.crash(w.leader())
	w.work(time.Minute)
	if committed, elections := w.work(time.Minute); committed < 50 || elections > 0 || w.fail != nil {
		t.Errorf("with all links slow: %d commits and %d elections in a minute; %v", committed, elections, w.fail)
	}
}
