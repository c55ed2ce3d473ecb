package scenario

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/successor"
	"parley/sim/internal/cluster"
	"parley/sim/internal/tape"
)

// oldServer drives a server's successor.Machine in the scenarios of successor.go. Its replica starts once the
// machine allows links.
type oldServer struct {
	server    *cluster.Server
	scenario  *successorScenario
	machine   *successor.Machine // nil while the server is down
	probing   map[raft.ID]bool   // the peers to which a probe is in flight
	dismissed []string           // clusters recognised as test restores; survives a crash

	silent              bool // its host is gone, so calls to it time out
	cutOffFromSuccessor bool // it and the successor can't reach each other
}

const (
	oldCluster   = "old"
	probeTimeout = 3 * time.Second
)

func (o *oldServer) start() {
	o.machine = successor.New(successor.Config{Cluster: oldCluster, Self: o.server.ID, Dismissed: o.dismissed})
	o.probing = map[raft.ID]bool{}
	o.tick()
}

func (o *oldServer) crash() {
	o.machine = nil
	o.server.Crash()
}

// later calls do after d, unless this incarnation of the server has ended.
func (o *oldServer) later(d time.Duration, do func()) {
	life := o.machine
	o.scenario.w.After(d, "successor", uint64(o.server.ID), func() {
		if life != nil && o.machine == life {
			do()
		}
	})
}

func (o *oldServer) step(in successor.Input) (out successor.Output) {
	sc := o.scenario
	o.machine.Step(sc.w.Now(), in, &out)
	if out.Dismiss {
		sc.w.Say(tape.Node(o.server.ID), "takes the other cluster for a drill")
		o.dismissed = append(o.dismissed, sc.proof.NewCluster)
	}
	if out.MayConnect {
		sc.checkMayServe(o)
		o.server.Start()
	}
	if out.Stop {
		sc.w.Say(tape.Node(o.server.ID), "stops for good")
		sc.checkMayStop(o)
		o.crash()
		for _, peer := range o.peers() {
			peer.later(sc.delay(), func() { peer.handleProof(true, func() {}) })
		}
	}
	return out
}

func (o *oldServer) peers() []*oldServer {
	return slices.DeleteFunc(slices.Clone(o.scenario.servers), func(p *oldServer) bool { return p == o })
}

func (o *oldServer) tick() {
	s := o.server
	peers := o.peers()
	known := slices.ContainsFunc(peers, func(p *oldServer) bool { return s.Knows(p.server.ID).Boot != 0 })
	if o.step(successor.Tick{Peers: len(peers), WasConnected: known}).Probe {
		if s.Up {
			o.step(successor.LeaderStatus{Known: s.Machine.Role().Leader != 0})
		}
		for _, p := range peers {
			if !(s.Up && p.server.Up) && !o.probing[p.server.ID] {
				o.probePeer(p)
			}
		}
	}
	o.later(o.machine.Deadline()-o.scenario.w.Now(), o.tick)
}

// probePeer checks which server is at a peer's address.
func (o *oldServer) probePeer(p *oldServer) {
	met := successor.ProbeResult{Member: p.server.ID}
	done := func() {
		o.probing[met.Member] = false
		o.step(met)
	}
	o.probing[met.Member] = true
	o.later(p.answerDelay(), func() {
		if o.scenario.displaced == p && !o.cutOffFromSuccessor {
			o.handleProof(true, done)
			return
		}
		if met.Present = p.machine != nil; met.Present {
			met.Status = p.machine.Status()
		}
		o.later(o.scenario.delay(), done)
	})
}

func (o *oldServer) answerDelay() time.Duration {
	if o.silent && o.scenario.displaced != o {
		return probeTimeout
	}
	return o.scenario.delay()
}

func (o *oldServer) proof(atMember bool) successor.Proof {
	p := o.scenario.proof
	p.Seen = o.server.Knows(p.Signer).Seen
	p.IsAtMemberAddress = atMember
	return p
}

// handleProof passes the successor's proof to the machine, and performs the poll of peers that it requests. It calls
// then unless the server has stopped.
func (o *oldServer) handleProof(atMember bool, then func()) {
	in := successor.PollResult{Poll: o.step(successor.ProofReceived(o.proof(atMember))).Poll}
	if in.Poll == 0 {
		then()
		return
	}
	var longest time.Duration
	for _, p := range o.peers() {
		d := p.answerDelay()
		longest = max(longest, d)
		p.later(d, func() {
			objects := p.step(successor.ObjectionRequest(p.proof(atMember))).Objects
			in.Responses = append(in.Responses, successor.ObjectionResponse{Member: p.server.ID, Objects: objects})
		})
	}
	o.later(longest+o.scenario.delay(), func() {
		if !o.step(in).Stop {
			then()
		}
	})
}
