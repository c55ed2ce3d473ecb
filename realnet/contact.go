package realnet

import (
	"cmp"
	"context"
	"time"

	"parley/core/replica"
	"parley/realnet/internal/contact"
)

// The replica ends stale reads some time after its last contact with a majority: see core/replica/stale.go. Its clock
// begins anew at each start, so the server keeps that time in a file.

// defaultStaleFor outlasts an outage that begins before a week's holiday.
const defaultStaleFor = 10 * 24 * time.Hour

// recallContact tells the replica for how long it has been cut off already.
func (s *Server) recallContact(cfg *replica.Config) {
	r, err := contact.Read(s.cfg.disk(), s.cfg.Dir)
	if err != nil {
		s.log.Warn("the limit on stale reads counts from this start", "err", err)
	}
	cfg.StaleFor = s.staleFor()
	cfg.CutOff = r.CutOff(s.cfg.WallDate())
}

func (s *Server) staleFor() time.Duration { return cmp.Or(s.cfg.Tuning.StaleFor, defaultStaleFor) }

// watchContact warns while stale reads are refused. It writes the file now and then, and when ctx ends. After a crash
// the limit therefore comes up to a hundredth too early.
func (s *Server) watchContact(ctx context.Context) {
	again := time.NewTicker(time.Second)
	defer again.Stop()
	for writeAt, ended := time.Duration(0), false; ; {
		var cutOff time.Duration
		var why string
		s.look(func(m *replica.Machine) {
			cutOff = m.CutOff(s.now())
			why = m.TooStale(s.now())
		})
		s.warn("stale reads", why)
		if ended || s.now() >= writeAt {
			writeAt = s.now() + s.staleFor()/100
			if err := contact.Write(s.cfg.disk(), s.cfg.Dir, s.cfg.WallDate(), cutOff); err != nil &&
				s.refusals.IsNews(contact.Name, s.now()) {
				s.log.Warn("cannot save when this server last had contact with a majority", "err", err)
			}
		}
		if ended {
			return
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			ended = true
		}
	}
}

// look lets see read the replica: in the loop, or here once the loop has ended.
func (s *Server) look(see func(*replica.Machine)) {
	seen := make(chan struct{})
	s.post(happening{reached: func() {
		see(s.machine)
		close(seen)
	}})
	select {
	case <-seen:
	case <-s.over:
		see(s.machine)
	}
}
