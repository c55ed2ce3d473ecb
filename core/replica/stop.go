package replica

import (
	"errors"
	"fmt"
	"time"

	"parley/core/store"
)

// Stop ends a life. A shell that gets one does nothing more: no retry, no last message. After a
// failed save the outcome is unknown, and after a failed read nothing else from that store can be
// trusted; both become known only by opening it again.
type Stop struct {
	Doing string // in a few words, for people
	Err   error
}

func (s *Stop) Error() string { return fmt.Sprintf("%s: %v", s.Doing, s.Err) }
func (s *Stop) Unwrap() error { return s.Err }

// SaveLimit is how long one save may take before a server takes its disk for stalled: see disk_stall.go.
const SaveLimit = 20 * time.Second

// InstallLimit is the same for a save that installs a snapshot of so many bytes.
func InstallLimit(size uint64) time.Duration {
	return SaveLimit + time.Duration(size>>20)*time.Second
}

// LimitOf is how long this save may take.
func LimitOf(save *store.Save) time.Duration {
	if save.Install != nil {
		return InstallLimit(save.Install.Size)
	}
	return SaveLimit
}

// SaveAnswer is what a store's answer to a Save comes to: an Input, or the end of this life. Like
// the other answers it is the only way from a store to the machine, for every shell.
func SaveAnswer(save *store.Save, saved store.Saved, err error) (Input, *Stop) {
	switch {
	case err != nil:
		return nil, &Stop{"save", err}
	case saved.Seq != save.Seq:
		return nil, &Stop{"save", fmt.Errorf("the store answers for save %d, asked was %d", saved.Seq, save.Seq)}
	}
	return Stored{Saved: saved}, nil
}

// SaveOverdue is what a Save comes to that is not answered within its limit, for a shell whose Config.StallAfter is Off.
func SaveOverdue(save *store.Save) *Stop {
	return &Stop{"save", fmt.Errorf("save %d: the disk has not responded for %v", save.Seq, LimitOf(save))}
}

// CloseOverdue is what the end of a life comes to in which a store is not closed within SaveLimit.
func CloseOverdue() *Stop {
	return &Stop{"close the store", fmt.Errorf("the disk has not responded for %v", SaveLimit)}
}

// FetchAnswer is what a store's answer to a Fetch comes to.
func FetchAnswer(f *Fetch, rows store.Rows, err error) (Input, *Stop) {
	switch {
	case err != nil:
		return nil, &Stop{"read rows", err}
	case rows.Index < f.At || len(rows.Sets) != len(f.Ranges):
		return nil, &Stop{"read rows", fmt.Errorf("the store answers %d ranges at %d, asked were %d at %d or later",
			len(rows.Sets), rows.Index, len(f.Ranges), f.At)}
	}
	return Fetched{ID: f.ID, Rows: rows}, nil
}

// ScrubAnswer is what a store's answer to a Scrub comes to.
func ScrubAnswer(found store.Scrubbed, err error) (Input, *Stop) {
	if err != nil {
		return nil, &Stop{"read the store again", err}
	}
	return Scrubbed(found), nil
}

// ExportAnswer is what a store's answer to an Export comes to.
func ExportAnswer(id uint64, spool store.Spool, err error) (Input, *Stop) {
	if err == nil {
		return Exported{ID: id, Snapshot: spool.Snapshot()}, nil
	}
	return unlessLost(Exported{ID: id, Failed: true}, "make a snapshot", err)
}

// LoadAnswer is what a store's answer to a Load comes to.
func LoadAnswer(l Load, data []byte, err error) (Input, *Stop) {
	if err == nil {
		return Loaded{Load: l, Data: data}, nil
	}
	return unlessLost(Loaded{Load: l, Failed: true}, "read a snapshot", err)
}

// StageAnswer is what a store's answer to a Stage comes to.
func StageAnswer(s *Stage, next uint64, err error) (Input, *Stop) {
	if err == nil {
		return Staged{Snapshot: s.Snapshot, Next: next}, nil
	}
	return unlessLost(Staged{Snapshot: s.Snapshot, Bad: true}, "stage a snapshot", err)
}

// unlessLost tells the loss of a snapshot, which harms nobody, from that of the store.
func unlessLost(failed Input, doing string, err error) (Input, *Stop) {
	if errors.As(err, new(*store.BadStage)) {
		return failed, nil
	}
	return nil, &Stop{doing, err}
}
