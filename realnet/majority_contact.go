package realnet

import (
	"cmp"
	"context"
	"time"

	"parley/core/replica"
	"parley/realnet/internal/lastcontact"
)

// The replica stops serving stale reads some time after its last contact with a majority: see
// core/replica/timeouts.go. Its monotonic clock restarts with the process, so the server saves the time of the last
// contact in a file.

// recallContact configures the replica with how long it was already cut off before this start.
func (s *Server) recallContact(cfg *replica.Config) {
	r, err := lastcontact.Read(s.cfg.disk(), s.cfg.Dir)
	if err != nil {
		s.log.Warn("cannot read the time of this server's last contact with a majority, so --stale-for counts from this start",
			"err", err)
	}
	cfg.CutOff = r.TimeWithoutQuorum(s.cfg.WallDate())
}

func (s *Server) staleFor() time.Duration {
	return cmp.Or(max(0, s.cfg.Tuning.StaleFor), replica.DefaultStaleFor)
}

// watchContact keeps a warning raised while this server has been cut off from a majority for too long to serve stale
// reads. It saves the time of the last contact at intervals of 1% of that limit, and when ctx is done. After a crash,
// the limit may therefore be reached up to 1% early.
func (s *Server) watchContact(ctx context.Context) {
	again := time.NewTicker(time.Second)
	defer again.Stop()
	for writeAt, ended := time.Duration(0), false; ; {
		var cutOff time.Duration
		var why string
		s.inspectReplica(func(m *replica.Machine) {
			cutOff = m.TimeWithoutQuorum(s.now())
			why = m.StaleReadRejection(s.now())
		})
		s.warn("stale reads", why)
		if ended || s.now() >= writeAt {
			writeAt = s.now() + s.staleFor()/100
			if err := lastcontact.Write(s.cfg.disk(), s.cfg.Dir, s.cfg.WallDate(), cutOff); err != nil &&
				s.refusals.IsNews(lastcontact.Name, s.now()) {
				s.log.Warn("cannot save the time of this server's last contact with a majority", "err", err)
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

// inspectReplica calls see with the replica and waits for it. see runs on the loop's goroutine, or on the caller's once the loop
// has exited.
func (s *Server) inspectReplica(see func(*replica.Machine)) {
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
