package sqlite

import (
	"errors"
	"fmt"

	lib "modernc.org/sqlite/lib"

	"parley/core/store"
)

// Reason is why a directory was refused; programs branch on it.
type Reason uint8

// The reasons of Init and Open.
const (
	Missing  Reason = iota + 1 // there is no store
	NotEmpty                   // there is something already
	Foreign                    // it is another node's or cluster's store, or no store of ours
	InUse                      // another process has it
	Newer                      // a later version of Parley wrote it
	Older                      // an earlier version of Parley wrote it, in a format that is no longer read
	Damaged                    // it is not what was written; Verdict says what follows
)

// Verdict is how bad the damage is: what a replica may have forgotten.
type Verdict = store.Verdict

// The verdicts.
const (
	Clean        = store.Clean
	LostTail     = store.LostTail
	EntryDamaged = store.EntryDamaged
	StateDamaged = store.StateDamaged
	Rollback     = store.Rollback
)

// Refused is the error of Init and Open when a person has to do something.
type Refused struct {
	Reason  Reason
	Verdict Verdict // if it is Damaged
	Text    string
	Hint    string // what to do, in a few words
	Err     error  // what lies below, or nil

	// MayBeCorrupt means that corruption would look the same as Reason.
	MayBeCorrupt bool
}

func (r *Refused) Error() string {
	if r.Err != nil {
		return r.Text + ": " + r.Err.Error()
	}
	return r.Text
}

func (r *Refused) Unwrap() error { return r.Err }

// lastCopy is for who has nothing but a damaged store.
const lastCopy = "parleyd backup create FILE --data DIR --damaged saves everything that is still intact"

var hints = map[Verdict]string{
	LostTail:     "keep this server stopped and its directory unchanged, because it may have lost a vote or acknowledged messages. Do not restore an older copy. If no other server is left, " + lastCopy,
	EntryDamaged: "start the server: it will fetch the missing log entries from the other servers. If no other server is left, " + lastCopy,
	Rollback:     "keep this server stopped, because it has lost votes or acknowledged messages. If you still have its newest data directory, put all of it back and run only that copy",
	StateDamaged: "start the server: it will fetch its data from the other servers. If no other server is left, " + lastCopy,
}

// damaged is the refusal of what was read and is not what was written. Who knows which promises that
// touches gives the verdict; see judged.
func damaged(format string, args ...any) error {
	return &Refused{Reason: Damaged, Text: "corrupt database: " + fmt.Sprintf(format, args...), Hint: hints[StateDamaged]}
}

// RolledBack is the refusal of a store of which more was seen than it holds.
func RolledBack(why string) error {
	return &Refused{Reason: Damaged, Verdict: Rollback, Hint: hints[Rollback],
		Text: "this database was restored from an older copy, was recreated, or is running twice: " + why}
}

func lostTail(format string, args ...any) error { return judged(LostTail, damaged(format, args...)) }

// judged gives damage that has none a verdict. Damage is also what SQLite calls so.
func judged(v Verdict, err error) error {
	var refused *Refused
	var theirs *fault
	switch {
	case errors.As(err, &refused):
		if refused.Reason == Damaged && refused.Verdict == Clean {
			refused.Verdict, refused.Hint = v, hints[v]
		}
	case errors.As(err, &theirs) && corrupt(theirs.code):
		return &Refused{Reason: Damaged, Verdict: v, Text: "corrupt database", Hint: hints[v], Err: err}
	}
	return err
}

// verdictOf gives the verdict on damage.
func verdictOf(err error) Verdict {
	var refused *Refused
	if errors.As(err, &refused) {
		return refused.Verdict
	}
	return Clean
}

// Full says that err is SQLite's word for a disk without room.
func Full(err error) bool {
	var theirs *fault
	return errors.As(err, &theirs) && theirs.code&0xff == lib.SQLITE_FULL
}

// Failed says that SQLite met a failure that is no damage: most of them are the disk's.
func Failed(err error) bool { return errors.As(err, new(*fault)) }

// corrupt says whether a code of SQLite's means that a file is not what was written.
func corrupt(code int32) bool {
	return code&0xff == lib.SQLITE_CORRUPT || code&0xff == lib.SQLITE_NOTADB || code&0xff == lib.SQLITE_ERROR
}
