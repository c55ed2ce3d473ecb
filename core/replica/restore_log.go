package replica

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
)

// RestoreEntries returns the log entries for the commands of a chat.RestorePlan. They follow the backup's last entry,
// whose chain must already be the new cluster's. level is the backup's feature level.
//
// Every founder stores the same entries as committed, so no leader has to propose them and none can drop them. They
// have a term of their own, because a term identifies one history (see rollback.go).
func RestoreEntries(after raft.Mark, level uint8, date int64, commands []chat.Command) []raft.Entry {
	entries := make([]raft.Entry, len(commands))
	chain := after.Chain
	for i, cmd := range commands {
		level = chat.RestoreEntryLevel(level, cmd)
		data := store.Entry{Level: level, Date: date, Command: chat.EncodeCommand(cmd)}
		e := &entries[i]
		*e = raft.Entry{Index: after.Index + raft.Index(i+1), Term: after.Term + 1, Kind: raft.Command,
			Time: after.Time, Data: data.Encode()}
		e.Chain = raft.ChainNext(chain, e)
		chain = e.Chain
	}
	return entries
}
