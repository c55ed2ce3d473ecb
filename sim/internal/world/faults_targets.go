package world

import (
	"fmt"

	"parley/core/raft"
	"parley/sim/plan"
)

func aimRandomServer(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	f.On = plan.Target(fmt.Sprintf("n%d", 1+r.UpTo(p.Voters+p.Spares/2)))
}

func aimRandomClient(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	f.On = plan.Target(fmt.Sprintf("c%d", r.UpTo(max(1, p.Clients))))
}

func aimLeader(_ *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.On = plan.TheLeader }

func aimSuccessor(_ *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.On = plan.TheNext }

func nobody(*plan.Roll, *plan.Plan, *plan.Fault) {}

// aimServerOrRole targets either a random server or a random role, such as the leader.
func aimServerOrRole(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	if r.Ppm(500_000) {
		aimRandomServer(r, p, f)
		return
	}
	f.On = plan.RoleTargets()[r.UpTo(len(plan.RoleTargets()))]
}

// resolve returns the participant that a target currently refers to, and whether there is one.
func (w *World) resolve(t plan.Target) (plan.Target, bool) {
	var s *Server
	switch t {
	case plan.TheLeader:
		s = w.leader()
	case plan.TheNext:
		s = w.next()
	case plan.TheFollower:
		s = w.connectedFollower()
	case plan.TheLongest:
		s = w.best(func(s *Server) uint64 {
			return uint64(s.Status.Raft.Last.Term)<<40 | uint64(s.Status.Raft.Last.Index)
		})
	case plan.TheSaver:
		s = w.best(func(s *Server) uint64 {
			if s.Disk.InFlight == nil {
				return 0
			}
			return uint64(len(s.Disk.InFlight.Append)) + 1
		})
	case plan.TheSole:
		s = w.best(func(s *Server) uint64 { return uint64(w.countUnreplicatedEntries(s)) })
	case plan.TheLaggard:
		lead := w.leader()
		s = w.best(func(s *Server) uint64 {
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

// best returns the running server with the highest non-zero score, or nil. Ties go to the lowest ID.
func (w *World) best(score func(*Server) uint64) *Server {
	var best *Server
	most := uint64(0)
	for _, s := range w.Servers {
		if s.Up {
			if n := score(s); n > most {
				best = s
				most = n
			}
		}
	}
	return best
}

// next returns the leader's preferred successor, or nil.
func (w *World) next() *Server {
	lead := w.leader()
	if lead == nil {
		return nil
	}
	for _, s := range w.Servers {
		if s.Up && s != lead {
			return s
		}
	}
	return nil
}

// connectedFollower returns the server that plan.TheFollower names, or nil.
func (w *World) connectedFollower() *Server {
	lead := w.leader()
	if lead == nil {
		return nil
	}
	for _, s := range w.Servers {
		runs := s.Up && !s.Paused
		if runs && s != lead && w.open(lead.ID, s.ID) && w.open(s.ID, lead.ID) {
			return s
		}
	}
	return nil
}

// countUnreplicatedEntries returns the number of entries at the end of a server's log that are on no other disk.
func (w *World) countUnreplicatedEntries(s *Server) int {
	n := 0
	for i := s.Disk.Last(); i > s.Disk.Compact.Index; i-- {
		e, _ := s.Disk.Entry(i)
		for _, o := range w.Servers {
			if other, ok := o.Disk.Entry(i); o != s && ((ok && other.Chain == e.Chain) || o.Disk.Compact.Index >= i) {
				return n
			}
		}
		n++
	}
	return n
}

func (w *World) serverOf(f plan.Fault) *Server {
	_, id := f.On.Place()
	return w.server(raft.ID(id))
}

func (w *World) clientOf(f plan.Fault) *Client {
	_, n := f.On.Place()
	return w.Clients[n]
}
