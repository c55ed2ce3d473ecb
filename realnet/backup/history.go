package backup

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/serverdir"
)

// History loads the backup's state into memory, for chat.NewHistoryDiff and chat.NewRestorePlan. Its rows can be
// scanned while the backup is open.
func (b *Backup) History() (chat.History, error) {
	var hot []row.Row
	tables := chat.Tables()
	err := store.ScanSnapshot(b.Snapshot, b.pieces(), store.Catalogue(), nil, func(r row.Row) error {
		if r.Table.Hot && slices.Contains(tables, r.Table) {
			hot = append(hot, row.Row{Table: r.Table, Values: slices.Clone(r.Values)})
		}
		return nil
	})
	state := chat.New(b.Head.Settings)
	if err == nil {
		err = state.Load(hot)
	}
	if err != nil {
		return chat.History{}, fmt.Errorf("load the backup's state: %w", err)
	}
	return chat.History{State: state, Index: b.Head.Index, Time: int64(b.Snapshot.Mark.Time), Rows: b.scanRows}, nil
}

func (b *Backup) scanRows(visit func(row.Row) error) error {
	text := func(b []byte) string { return string(b) }
	return store.ScanSnapshot(b.Snapshot, b.pieces(), store.Catalogue(), text, visit)
}

// Amend makes a restore apply the commands of a chat.RestorePlan to the backup.
func (b *Backup) Amend(commands []chat.Command) { b.amendments = commands }

// Seal binds a new cluster to the backup and its amendments, so that all of its initial servers must start from the
// same data.
func (b *Backup) Seal(birth *serverdir.Birth) {
	birth.Backup = b.origin()
	birth.Ancestors[len(birth.Ancestors)-1].RestoreEntries = uint64(len(b.amendments))
}

// Founds reports whether a cluster's initial configuration was sealed with this backup and its amendments.
func (b *Backup) Founds(birth *serverdir.Birth) bool { return birth.Backup == b.origin() }

// origin returns the backup's checksum, followed by that of any amendments.
func (b *Backup) origin() string {
	if len(b.amendments) == 0 {
		return b.Sum
	}
	sum := sha256.New()
	for _, cmd := range b.amendments {
		encoded := chat.EncodeCommand(cmd)
		sum.Write(binary.AppendUvarint(nil, uint64(len(encoded))))
		sum.Write(encoded)
	}
	return fmt.Sprintf("%s-%.8x", b.Sum, sum.Sum(nil))
}
