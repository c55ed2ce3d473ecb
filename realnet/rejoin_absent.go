package realnet

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/disk"
	"parley/realnet/internal/datadir"
)

// A server's pledges to ignore absent voters also bind its next run, so it keeps their IDs in a file. See
// core/replica/rejoin_pledges.go.

const absentName = "absent.json"

// recallAbsent passes the file's list to the replica.
func (s *Server) recallAbsent(cfg *replica.Config) {
	cfg.StartDate = s.cfg.WallDate()
	text, err := disk.ReadFile(s.cfg.disk(), filepath.Join(s.cfg.Dir, absentName))
	if err == nil {
		err = json.Unmarshal(text, &cfg.Absent)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("cannot read "+absentName+", which lists the servers that have long been silent", "err", err)
	}
	s.absentAtStart = cfg.Absent
}

// watchAbsent keeps the file up to date until ctx ends.
func (s *Server) watchAbsent(ctx context.Context) {
	stored := s.absentAtStart
	for rest(ctx, time.Second) {
		var absent []raft.ID
		s.look(func(m *replica.Machine) { absent = m.AbsentToStore() })
		if !slices.Equal(absent, stored) {
			text, _ := json.Marshal(append([]raft.ID{}, absent...)) // plain data
			err := datadir.ReplaceFileOn(s.cfg.disk(), filepath.Join(s.cfg.Dir, absentName), append(text, '\n'))
			if err != nil {
				stored = []raft.ID{0} // unknown, so the next attempt writes any list
				if s.refusals.IsNews(absentName, s.now()) {
					s.log.Warn("cannot save "+absentName+", so a restart will wait for silent servers", "err", err)
				}
				continue
			}
			stored = absent
		}
		if len(absent) > 0 {
			s.post(happening{input: replica.AbsentStored{Absent: absent, Date: s.cfg.WallDate()}})
		}
	}
}
