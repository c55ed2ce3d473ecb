package tape

import "parley/core/raft"

// Logs records the contents of each server's log at each step. An entry's hash chain determines all entries before it,
// so the entries of a run form a tree, and a log is identified by its last entry.
type Logs struct {
	Entries []LogEntry
	Changes []LogChange // in chronological order
}

// LogEntry is an entry that has appeared in some server's log.
type LogEntry struct {
	Position
	Previous int    // index in Entries of the preceding entry; -1 if there is none or it is unknown
	Text     string // a description of the entry
	Call     *Call  // the call whose command it contains, or nil
}

// LogChange records that a step has changed a server's log.
type LogChange struct {
	Step int
	On   Who
	LogState
}

// LogState describes the log in a server's memory, or on its disk while it is down.
type LogState struct {
	Last      int        // index in Entries of the last entry; -1 if the log is empty
	Compacted raft.Index // a snapshot has replaced the entries up to this index
	Durable   raft.Index // this log's entries are synced to disk up to this index
	Commit    raft.Index // the server's commit index; 0 while it is down
}
