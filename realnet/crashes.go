package realnet

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/internal/sys/bounded"
	"parley/realnet/internal/datadir"
)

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
