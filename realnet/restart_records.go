package realnet

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/datadir"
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

const (
	crashWindow       = 10 * time.Minute
	maxRecordedStarts = 100
)

// noteStart appends this start to the file and sets s.crashDates.
func (s *Server) noteStart() {
	path := filepath.Join(s.cfg.Dir, datadir.StartsName)
	var dates []int64
	if text, err := bounded.ReadFile(path, bounded.Record); err != nil || json.Unmarshal(text, &dates) != nil {
		dates = nil
	}
	dates = append(dates[max(0, len(dates)-maxRecordedStarts):], s.cfg.WallDate())
	s.crashDates = slices.Clone(dates[1:])
	text, _ := json.Marshal(dates) // cannot fail for this type
	_ = os.WriteFile(path, text, 0o600)
}

func (s *Server) noteCleanExit() { _ = os.Remove(filepath.Join(s.cfg.Dir, datadir.StartsName)) }

func (s *Server) recentCrashes() (n uint32) {
	now := s.cfg.WallDate()
	for _, date := range s.crashDates {
		if date <= now && date > now-crashWindow.Milliseconds() {
			n++
		}
	}
	return n
}
