package realnet

import (
	"fmt"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

// Servers exchange their newest supported feature level in the link handshake: see core/replica/feature_levels.go. Each
// peer's level is saved on disk (see witness), so it is still known while that peer is down and after this server
// restarts.

// knows returns the newest feature level that this server supports.
func (s *Server) knows() uint8 { return chat.NewestLevel - s.cfg.Tuning.Older }

// levelInForce returns the feature level that the server announces to clients and peers. A server below chat.FloorLevel
// serves nobody until it has reached that level, so it already reports it.
func (s *Server) levelInForce() uint8 { return max(uint8(s.level.Load()), chat.FloorLevel) }

// mayJoin returns an error if a peer doesn't support the active feature level, because that peer would halt at the next
// entry.
func (s *Server) mayJoin(id raft.ID, told uint32) error {
	return requireLevel(id, told, s.levelInForce())
}

// requireLevel returns an error if a peer has announced a lower feature level than needed. Release 0.1 announces none.
func requireLevel(id raft.ID, told uint32, needed uint8) error {
	if knows := max(wire.Level(told), chat.FirstLevel); knows < needed {
		return &replica.OlderProgram{Level: needed, MaxLevel: knows, Where: serverdir.NodeName(id)}
	}
	return nil
}

// hearLevel records a peer's advertised level. It must be called before witness.meet, so that both are saved in one
// write and a downgrade of the peer isn't forgotten.
func (s *Server) hearLevel(id raft.ID, told uint32) {
	s.witness.knows(id, wire.Level(told))
	s.post(happening{input: replica.Knows{Member: id, Level: wire.Level(told)}})
}

// recallLevels gives the replica the last known feature level of every member at startup.
func (l *loop) recallLevels() {
	l.step(replica.Knows{Member: l.home.ID, Level: l.knows()})
	for _, m := range l.roster.now().Servers {
		if level := l.witness.of(m.ID).Level; level != 0 && m.ID != l.home.ID {
			l.step(replica.Knows{Member: m.ID, Level: level})
		}
	}
}

// noteLevel publishes an increase in the active feature level to link handshakes and to clients.
func (l *loop) noteLevel() {
	if level := uint32(l.machine.Level()); level > l.level.Load() {
		l.level.Store(level)
		l.log.Info("feature level activated; older versions can no longer join the cluster", "level", level)
		for _, s := range l.conns {
			s.helloAgain()
		}
	}
}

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

// copyAndRecover closes the store, which can't be copied while it is open, copies the data directory and calls recover
// again. A failed copy doesn't keep the server from starting.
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
