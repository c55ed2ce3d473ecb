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
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/offline"
)

// recallAbsent loads the list of absent voters into the replica's configuration. A server that can't read the list
// behaves as if it had made a pledge, unless its log shows that it has never followed a leader of this cluster.
func (s *Server) recallAbsent(cfg *replica.Config, rec *store.Recovered) {
	cfg.StartDate = s.cfg.WallDate()
	text, err := disk.ReadFile(s.cfg.disk(), filepath.Join(s.cfg.Dir, datadir.AbsentName), bounded.Record)
	if err == nil {
		err = json.Unmarshal(text, &cfg.Absent)
	}
	isNew := rec.Verdict == store.Clean && uint64(offline.LogEnd(*rec).Index) <= s.home.RestoredThrough()
	const consequence = ", which lists the servers that have long been silent, so this server waits until all voters " +
		"have responded, for at most ten seconds"
	switch isMissing := errors.Is(err, fs.ErrNotExist); {
	case isMissing && isNew:
		_ = s.storeAbsent(nil) // without the file, the next start only waits longer
	case isMissing: // normal at the first start after an upgrade from 0.8 or earlier
		s.log.Info("there is no " + datadir.AbsentName + consequence)
		cfg.Absent = []raft.ID{replica.UnknownAbsent}
	case err != nil:
		s.log.Warn("cannot read "+datadir.AbsentName+consequence, "err", err)
		cfg.Absent = []raft.ID{replica.UnknownAbsent}
	}
	s.absentAtStart = cfg.Absent
}

func (s *Server) storeAbsent(absent []raft.ID) error {
	text, _ := json.Marshal(append([]raft.ID{}, absent...)) // can't fail for this type
	return datadir.ReplaceFileOn(s.cfg.disk(), filepath.Join(s.cfg.Dir, datadir.AbsentName), append(text, '\n'))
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
			if err := s.storeAbsent(absent); err != nil {
				isUncertain = true
				if s.refusals.IsNews(datadir.AbsentName, s.now()) {
					s.log.Warn("cannot save "+datadir.AbsentName+", so a restart will wait for silent servers", "err", err)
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
