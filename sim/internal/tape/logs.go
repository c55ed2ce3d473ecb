package tape

import "parley/core/raft"

// Logs is what each server's log held at each step. An entry's hash chain fixes all entries before it, so the entries
// of a run form a tree, and a log is named by its last entry.
type Logs struct {
	Entries []LogEntry
	Changes []LogChange // in the order of time
}

// LogEntry is an entry that some log has held.
type LogEntry struct {
	Position
	Previous int    // the place in Entries of the entry before it; -1: there is none, or no log has shown it
	Text     string // what it is for
	Call     *Call  // whose command it holds; nil: nobody's
}

// LogChange says that a step has changed a server's log.
type LogChange struct {
	Step int
	On   Who
	LogState
}

// LogState is the log in a server's memory, or the one on its disk while it is down.
type LogState struct {
	Last      int        // a place in Entries; -1: the log is empty
	Compacted raft.Index // a snapshot stands for the entries up to here
	Durable   raft.Index // its disk has synced these very entries up to here
	Commit    raft.Index // as far as it knows; 0 while it is down
}
