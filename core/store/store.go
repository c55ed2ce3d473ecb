package store

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// Save is one atomic step of the store; its parts take effect in the order of the fields.
type Save struct {
	Seq     uint64       // previous + 1: a lost or doubled step is an error, not a surprise
	Hard    *raft.Hard   // term, vote, commit: one row, never split
	Condemn bool         // the rows are of no use: from now on Recover says StateDamaged, until an Install
	Proven  bool         // others hold the same rows: what came in a snapshot is no mere Copy any more
	Install *Snapshot    // replace the replicated rows, the applied index and Compact by this staged snapshot
	CutFrom raft.Index   // drop entries ≥ CutFrom (0: none; always above the stored commit), then …
	Append  []raft.Entry // … append these, contiguous
	Mend    []raft.Entry // the log from the first of these on was damaged: it is replaced by them
	Applied raft.Index   // 0: unchanged. The new applied index, with exactly the row changes …
	Effects []row.Effect // … of (old Applied, Applied], to be carried out in this order
	Compact raft.Index   // 0: none. Drop entries ≤ Compact; never above Applied
	Release bool         // a majority is known to hold all that was set aside before a repair: it may go

	Members *raft.Members // nil: unchanged. The configuration as of Applied or Install, which Recover gives from now on
}

// ReplacesFrom is the first entry that s cuts or mends; 0: none. An Install need not continue entries that are replaced.
func (s *Save) ReplacesFrom() raft.Index {
	if s.CutFrom == 0 && len(s.Mend) > 0 {
		return s.Mend[0].Index
	}
	return s.CutFrom
}

// Saved is the only proof of durability there is.
type Saved struct {
	Seq    uint64
	Digest row.Digest // of all replicated rows, at the applied index stored
	Hot    []row.Row  // after an Install: the hot rows, as Recover would give them
}

// Verdict is what a store found of itself when it was opened, and so what a replica may have forgotten. A
// store that has LostTail does not open; the others are for the machine to obey.
type Verdict uint8

// The verdicts.
const (
	Clean        Verdict = iota // all that was saved is there
	LostTail                    // saves are missing, or term, vote or identity: it may have forgotten promises
	EntryDamaged                // entries of the log are missing or altered; term and vote are intact
	StateDamaged                // replicated rows are missing or altered; log, term and vote are intact
	Rollback                    // all is as it was at some earlier time; no store finds that by itself: see core/replica/witness.go
)

func (v Verdict) String() string {
	return [...]string{"clean", "lost tail", "entry damaged", "state damaged", "rollback"}[v]
}

// Recovered is what a store holds when it is opened.
type Recovered struct {
	Raft   raft.Recovered
	Seq    uint64    // of the last Save
	Boot   uint64    // how often this store was opened, this time included; durable
	Hot    []row.Row // all rows of hot tables at Raft.Applied, table by table in Catalogue order, by key
	Digest row.Digest
	Copy   bool // the rows came in a snapshot, and since then no Save has said that they are Proven

	// What is not as it was saved, if anything. With EntryDamaged some of Raft.Entries are missing, up to
	// End; with StateDamaged, and perhaps also then, the rows are Condemned: there is no Hot and no Digest.
	Verdict   Verdict
	Condemned bool
	End       raft.Mark
	Why       string // for people

	Aside bool // a copy from before a repair is kept: see Store
}

// Snapshot names the replicated rows at one index, written as a stream: snapshot.go says how. The same
// index gives the same bytes on every replica. They lie in the stages of stores, never in memory.
type Snapshot struct {
	Mark   raft.Mark
	Digest row.Digest
	Size   uint64   // bytes of the stream
	Whole  [32]byte // the SHA-256 that its trailer holds
}

// Spool is a snapshot that a store has made, in its stage until it is closed.
type Spool interface {
	Snapshot() Snapshot
	// Load reads n bytes at offset: see Pieces.
	Load(offset uint64, n int) ([]byte, error)
	Close() error
}

// BadStage is the error of a store that could not write a snapshot to its stage or read it there, or
// found that it is not what it claims to be. What was staged is gone, and nothing else is harmed: the
// store goes on, and the snapshot can be asked for again. It is never taken for an empty one.
type BadStage struct{ Err error }

func (b *BadStage) Error() string { return "bad stage: " + b.Err.Error() }
func (b *BadStage) Unwrap() error { return b.Err }

// Rows is the answer to a Fetch: for each Range asked, its rows.
type Rows struct {
	Index raft.Index // the applied index of the view that all of them come from
	Sets  [][]row.Row
}

// Scrubbed is what a store found in a piece of what it holds.
type Scrubbed struct {
	Verdict Verdict
	Why     string
	Entry   raft.Index // EntryDamaged: the damage lies at or below
}

// Store keeps one replica's directory. core/replica/storagetest says what is expected, rule by rule.
//
// Repair deletes nothing that may be the only copy. Before a store repairs what it found damaged when it was opened, and before a
// snapshot takes the place of rows that are damaged or condemned, it sets a whole copy of itself aside, and syncs it. While there
// is one, no later copy takes its place. It is kept over restarts, and Recover says so, until a Save with Release is durable. If
// there is no room for a copy, nothing is changed either: the error has the ending AwaitRoom.
//
// Recover is called once, first. Save and Close are called by one goroutine, one at a time; so is Stage,
// by another. Rows, Export and Stage may run beside Save and never block it.
type Store interface {
	// Recover gives what is on the disk (really there: synced). It creates nothing and forgets nothing.
	Recover() (Recovered, error)
	// Save returns nil when s survives a power cut. After an error the outcome is unknown and the
	// store is poisoned: every later call fails.
	Save(s Save) (Saved, error)
	// Rows answers from one view at the newest applied index stored.
	Rows(ranges []row.Range) (Rows, error)
	// Export writes a snapshot at the newest applied index stored, from one view that ends with it. Of condemned
	// rows there is none: a BadStage.
	Export() (Spool, error)
	// Stage takes a piece of another store's snapshot and says how much of it is there without a gap;
	// that may be more than was given in this life. If it is all, it was read and found good, and a Save
	// may install it. One is staged at a time: a piece of another takes its place.
	Stage(s Snapshot, offset uint64, piece []byte) (next uint64, err error)
	// Scrub reads the next n rows or entries again, and says whether they are as they were written. It is
	// called by one goroutine at a time, beside the others, and begins anew when it has been through.
	Scrub(n int) (Scrubbed, error)
	Close() error
}

// Catalogue lists the tables of all replicated rows, in the order in which stores, snapshots and
// digests walk them. Adding one is a change to what replicas agree on.
func Catalogue() []*row.Table {
	return append(chat.Tables(), session.Tables()...)
}

// Genesis is the rows of a cluster at birth, index 0: equal on all founders.
func Genesis(s chat.Settings) []row.Row { return chat.Genesis(s) }
