package realnet

import (
	"fmt"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// A server raises old data to chat.FloorLevel as soon as it has a majority, after which the version that wrote the data
// can't open it. Each server therefore first copies its data directory, if it has the space. It takes the copy before
// it connects to any peer, so the copy contains the whole log and nothing that this version has added.

// needsCopyBeforeFloor reports whether the store holds intact data that an older version has served.
func (s *Server) needsCopyBeforeFloor(rec *store.Recovered) bool {
	if _, isSQLite := s.store.(*sqlite.Store); !isSQLite || s.cfg.Disk != nil {
		return false
	}
	if rec.Verdict != store.Clean || rec.Condemned {
		return false
	}
	level := chat.StoredLevel(rec.Hot)
	hasData := rec.Raft.Compact.Index > 0
	for _, e := range rec.Raft.Entries {
		if e.Kind != raft.Noop && len(e.Data) > 0 {
			level = max(level, e.Data[0])
			hasData = true
		}
	}
	isNewOrRestored := rec.Boot <= 1
	return hasData && !isNewOrRestored && level < chat.FloorLevel
}

// copyAndRecover closes the store, which can't be copied while it is open, takes the copy and starts recover again. A
// failed copy doesn't keep the server from starting.
func (s *Server) copyAndRecover() error {
	if err := s.store.Close(); err != nil {
		return fmt.Errorf("close the store to copy it: %w", err)
	}
	s.isCopiedBeforeFloor = true
	s.log.Info("this data is from an old version, so the server accepts clients only after a leader with this "+
		"version has raised the feature level", "to", chat.FloorLevel)
	// The server must still have space for its ballast and for new messages.
	path, err := serverdir.CopyBeforeUpgrade(s.cfg.Dir, s.space.missing.Load()+2*s.space.soft, s.cfg.WallDate())
	if err != nil {
		s.log.Warn("cannot keep a copy of the old data, so only an earlier backup can undo this upgrade", "err", err)
	} else {
		s.log.Info("kept a copy of the old data, because older versions cannot open it after this upgrade", "copy", path)
	}
	return s.recover()
}
