package cluster

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// ScheduleFaults schedules the plan's timed faults and arms its triggered ones.
func (cl *Cluster) ScheduleFaults() {
	for _, f := range cl.Plan.Faults {
		if f.When != "" {
			cl.waitingFaults = append(cl.waitingFaults, waitingFault{f, f.Nth})
			continue
		}
		cl.scheduleFault(f, time.Duration(f.At))
	}
}

func (cl *Cluster) scheduleFault(f plan.Fault, after time.Duration) {
	cl.After(after, "fault", f.ID, func() {
		if !cl.healed {
			cl.Hooks.Inject(f)
		}
	})
}

// EndFaults ends the faults of servers and links, and restarts the servers that are down or outdated.
func (cl *Cluster) EndFaults() {
	cl.healed = true
	cl.BeginStep("heal", -1)
	cl.Tape.Tell(tape.Fact{Kind: tape.FactHealed})
	cl.everyLink(cl.reopen)
	for _, s := range cl.Servers {
		s.ClearDiskFaults()
	}
	for _, s := range cl.Servers {
		if s.LevelsBehind() > 0 && !cl.Overrides.KeepsOldVersions {
			s.Crash()
		}
		switch {
		case !s.Up:
			s.Start()
		case s.Paused:
			s.Resume()
		}
	}
	for _, s := range cl.Servers {
		if cl.Operators.active {
			cl.greet(s)
		}
	}
}

// Resolve returns the participant that a target currently refers to, and whether there is one.
func (cl *Cluster) Resolve(t plan.Target) (plan.Target, bool) {
	var s *Server
	switch t {
	case plan.TheLeader:
		s = cl.Leader()
	case plan.TheNext:
		s = cl.next()
	case plan.TheFollower:
		s = cl.connectedFollower()
	case plan.TheLongest:
		s = cl.Best(func(s *Server) uint64 {
			return uint64(s.Status.Raft.Last.Term)<<40 | uint64(s.Status.Raft.Last.Index)
		})
	case plan.TheSaver:
		s = cl.Best(func(s *Server) uint64 {
			if s.Disk.InFlight == nil {
				return 0
			}
			return uint64(len(s.Disk.InFlight.Append)) + 1
		})
	case plan.TheSole:
		s = cl.Best(func(s *Server) uint64 { return uint64(cl.countUnreplicatedEntries(s)) })
	case plan.TheLaggard:
		lead := cl.Leader()
		s = cl.Best(func(s *Server) uint64 {
			if lead == nil || s == lead || s.Status.Raft.Last.Index >= lead.Status.Raft.Last.Index {
				return 0
			}
			return uint64(lead.Status.Raft.Last.Index - s.Status.Raft.Last.Index)
		})
	default:
		return t, true
	}
	if s == nil {
		return "", false
	}
	return s.Name, true
}

// next returns the leader's preferred successor, or nil.
func (cl *Cluster) next() *Server {
	lead := cl.Leader()
	if lead == nil {
		return nil
	}
	for _, s := range cl.Servers {
		if s.Up && s != lead {
			return s
		}
	}
	return nil
}

// connectedFollower returns the server that plan.TheFollower names, or nil.
func (cl *Cluster) connectedFollower() *Server {
	lead := cl.Leader()
	if lead == nil {
		return nil
	}
	for _, s := range cl.Servers {
		runs := s.Up && !s.Paused
		if runs && s != lead && cl.Open(lead.ID, s.ID) && cl.Open(s.ID, lead.ID) {
			return s
		}
	}
	return nil
}

// countUnreplicatedEntries returns the number of entries at the end of a server's log that are on no other disk.
func (cl *Cluster) countUnreplicatedEntries(s *Server) int {
	n := 0
	for i := s.Disk.Last(); i > s.Disk.Compact.Index; i-- {
		e, _ := s.Disk.Entry(i)
		for _, o := range cl.Servers {
			if other, ok := o.Disk.Entry(i); o != s && ((ok && other.Chain == e.Chain) || o.Disk.Compact.Index >= i) {
				return n
			}
		}
		n++
	}
	return n
}

// ServerOf returns the server that a resolved fault targets.
func (cl *Cluster) ServerOf(f plan.Fault) *Server {
	_, id := f.On.Place()
	return cl.Server(raft.ID(id))
}

// Shuffled returns the servers in a random order that depends on the fault.
func (cl *Cluster) Shuffled(f plan.Fault) []*Server {
	r := cl.Dice.Roll(LinkPurpose, 1<<56|f.ID)
	all := slices.Clone(cl.Servers)
	for i := range all {
		j := i + r.UpTo(len(all)-i)
		all[i], all[j] = all[j], all[i]
	}
	return all
}
