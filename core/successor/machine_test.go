package successor

import (
	"testing"
	"time"

	"parley/core/replica"
)

func step(m *Machine, now time.Duration, in Input) (out Output) {
	m.Step(now, in, &out)
	return out
}

// A recovery stops the old cluster from anywhere. A backup, a copy or a clone does so only in the place of a cluster
// that is down.
func TestWhichProofsStopAServer(t *testing.T) {
	recovered := &replica.Kept{Boot: 2, Last: 9}
	recovered.Hard.Term = 5
	ignore := Output{}
	dismiss := Output{Dismiss: true}
	stop := Output{Poll: 1}
	running := []LeaderStatus{{true}}
	electing := []LeaderStatus{{true}, {false}}
	for _, c := range []struct {
		name    string
		at      *replica.Kept
		leaders []LeaderStatus
		alter   func(*Proof)
		want    Output
	}{
		{"recovered", recovered, nil, func(*Proof) {}, stop},
		{"recovered behind a partition", recovered, running, func(*Proof) {}, stop},
		{"of another cluster", recovered, nil, func(p *Proof) { p.OldCluster = "other" }, ignore},
		{"signed by a removed server", recovered, nil, func(p *Proof) {
			p.IsSignedByMember = false
			p.IsAtMemberAddress = true
		}, ignore},
		{"dismissed before", recovered, nil, func(p *Proof) {
			p.NewCluster = "drill"
			p.IsAtMemberAddress = true
		}, ignore},
		{"a clone of this server", recovered, nil, func(p *Proof) { p.Signer = 1 }, dismiss},
		{"a clone of one that has restarted", recovered, nil, func(p *Proof) { p.Seen.Boot++ }, ignore},
		{"a clone of one that has acknowledged more", recovered, nil, func(p *Proof) { p.Seen.Acked++ }, ignore},
		{"an older image at its old address", recovered, nil, func(p *Proof) {
			p.Seen.Boot = 7
			p.IsAtMemberAddress = true
		}, stop},
		{"a backup elsewhere", nil, nil, func(*Proof) {}, ignore},
		{"a backup at a member's address", nil, nil, func(p *Proof) { p.IsAtMemberAddress = true }, stop},
		{"this server's backup there", nil, nil, func(p *Proof) {
			p.IsAtMemberAddress = true
			p.Signer = 1
		}, stop},
		{"a backup there during an election", nil, electing, func(p *Proof) { p.IsAtMemberAddress = true }, ignore},
		{"a backup there while the cluster runs", nil, running, func(p *Proof) { p.IsAtMemberAddress = true }, dismiss},
	} {
		m := New(Config{Cluster: "old", Self: 1, Dismissed: []string{"drill"}})
		for _, in := range c.leaders {
			step(m, 0, in)
		}
		p := Proof{OldCluster: "old", NewCluster: "new", Signer: 3, RecoveredProgress: c.at, IsSignedByMember: true,
			Seen: replica.Seen{Boot: 2, Term: 5, In: 5, Acked: 9}}
		c.alter(&p)
		if got := step(m, time.Second, ProofReceived(p)); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

// A server waits for the polls that began during its check, and not for later ones: those could follow
// each other for ever.
func TestStartWaitsForItsPolls(t *testing.T) {
	m := New(Config{Self: 1})
	tick := Tick{Peers: 2, WasConnected: true}
	shown := ProofReceived{IsSignedByMember: true, IsAtMemberAddress: true}
	step(m, 0, tick)
	first := step(m, 0, shown).Poll
	if step(m, startupCheckTimeout, tick).MayConnect {
		t.Error("it begins while it polls")
	}
	step(m, startupCheckTimeout, shown)
	if got := step(m, startupCheckTimeout, PollResult{first, []ObjectionResponse{{Member: 2, Objects: true}}}); got != (Output{MayConnect: true}) {
		t.Errorf("after an objection: %+v", got)
	}
}

// The startup check outlasts a call on a slow network. A frozen or stopped member on a fast network does not extend it.
func TestStartupCheckFollowsTheRoundTrip(t *testing.T) {
	for _, c := range []struct {
		refused         bool
		roundTrip, want time.Duration
	}{
		{false, time.Millisecond, startupCheckTimeout},
		{true, time.Millisecond, successorCallWait},
		{false, time.Second, 5 * time.Second},
		{true, time.Second, 5 * time.Second},
		{false, 1900 * time.Millisecond, maxCallWait},
	} {
		m := New(Config{Self: 1})
		tick := Tick{Peers: 1, WasConnected: true}
		step(m, 0, tick)
		step(m, c.roundTrip, DialResult{c.roundTrip})
		if c.refused {
			step(m, c.roundTrip, ProbeResult{Member: 2})
		}
		if step(m, c.want-1, tick).MayConnect || !step(m, c.want, tick).MayConnect {
			t.Errorf("%+v: the check ended at another time", c)
		}
	}
}
