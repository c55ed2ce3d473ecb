package wire

import (
	"fmt"

	"parley/core/store"
)

// EncodeBackupHead says what a snapshot is.
func EncodeBackupHead(s *store.Snapshot) *BackupHead {
	return &BackupHead{Mark: encodeRaftMark(s.Mark), Digest: clone(s.Digest[:]), Size: s.Size, Whole: clone(s.Whole[:])}
}

// DecodeBackupHead says what the snapshot is that is to come.
func DecodeBackupHead(w *BackupHead) (store.Snapshot, error) {
	s, err := decodeSnapshot(w)
	if err != nil {
		return s, fmt.Errorf("head of a backup: %w", err)
	}
	return s, nil
}
