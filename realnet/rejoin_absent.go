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

// absentName is the file that lists the absent voters that this server has pledged to ignore. It is needed because a
// pledge still applies after a restart. See core/replica/rejoin_pledges.go.

const absentName = "absent.json"

// recallAbsent loads the list of absent voters into the replica's configuration.
func (s *Server) recallAbsent(cfg *replica.Config) {
	cfg.StartDate = s.cfg.WallDate()
	text, err := disk.ReadFile(s.cfg.disk(), filepath.Join(s.cfg.Dir, absentName))
	if err == nil {
		err = json.Unmarshal(text, &cfg.Absent)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("cannot read "+absentName+", which lists the servers that have long been silent, so this server "+
			"waits until all voters have responded, for at most ten seconds", "err", err)
		cfg.Absent = []raft.ID{replica.UnknownAbsent}
	}
	s.absentAtStart = cfg.Absent
}

// watchAbsent keeps absent.json, the list of voters that have long been silent, up to date, and tells the replica
// which list is stored. It runs until ctx is done.
func (s *Server) watchAbsent(ctx context.Context) {
	stored := s.absentAtStart
	isUncertain := false // a write has failed, so the file's contents are unknown
	for rest(ctx, time.Second) {
		var absent []raft.ID
		s.inspectReplica(func(m *replica.Machine) { absent = m.AbsentToStore() })
		if isUncertain || !slices.Equal(absent, stored) {
			text, _ := json.Marshal(append([]raft.ID{}, absent...)) // can't fail for this type
			err := datadir.ReplaceFileOn(s.cfg.disk(), filepath.Join(s.cfg.Dir, absentName), append(text, '\n'))
			if err != nil {
				isUncertain = true
				if s.refusals.IsNews(absentName, s.now()) {
					s.log.Warn("cannot save "+absentName+", so a restart will wait for silent servers", "err", err)
				}
				continue
			}
			stored = absent
			isUncertain = false
		}
		if len(absent) > 0 {
			s.post(happening{input: replica.AbsentStored{Absent: absent, Date: s.cfg.WallDate()}})
		}
	}
}
