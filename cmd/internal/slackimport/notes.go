package slackimport

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"

	"parley/core/chat"
)

// The notes that an import leaves in the cluster say what the last export has said. What differs from them in a later
// export has changed in Slack, and what differs in the cluster has changed here. They are stored data, so they only
// gain fields.

// messageNote belongs to one message. A first import leaves it out if the message's date tells all of it.
type messageNote struct {
	ts          int64
	part, parts int
	flags       noteFlags
	edited      uint32   // as in entry
	attached    uint32   // the same
	given       []uint32 // the baseline: the sums of the reactions and the pin that the export had
}

type noteFlags uint8

const (
	noteLate       noteFlags = 1 << iota // an update has brought it, so messages before it may be younger
	noteStandIn                          // it stands for a root that was missing or erased
	noteNoBaseline                       // it was imported without notes, and given is only a guess
)

func (n *messageNote) encode() string {
	b := binary.AppendUvarint(nil, uint64(n.ts))
	for _, v := range append(
		[]uint32{uint32(n.part), uint32(n.parts), uint32(n.flags), n.edited, n.attached, uint32(len(n.given))},
		n.given...,
	) {
		b = binary.AppendUvarint(b, uint64(v))
	}
	return string(b)
}

// decodeNote gives a ts of 0 if there is no note.
func decodeNote(text string) messageNote {
	rest := []byte(text)
	next := func() uint64 {
		v, size := binary.Uvarint(rest)
		rest = rest[max(size, 0):]
		if size <= 0 {
			rest = nil
		}
		return v
	}
	n := messageNote{ts: int64(next()), part: int(next()), parts: int(next()), flags: noteFlags(next()),
		edited: uint32(next()), attached: uint32(next())}
	for left := next(); left > 0 && len(rest) > 0; left-- {
		n.given = append(n.given, uint32(next()))
	}
	return n
}

// sumOf returns a checksum that is never 0 or pinSum.
func sumOf(text string) uint32 { return max(crc32.ChecksumIEEE([]byte(text)), pinSum+1) }

// pinSum stands for the pin in a list of the checksums of reactions.
const pinSum = 1

func reactionSum(emoji string, by chat.UID) uint32 {
	return sumOf(fmt.Sprint(strings.ReplaceAll(emoji, "\ufe0f", ""), " ", by))
}

func givenIn(reactions []chat.ImportedReaction, pinnedBy chat.UID) (sums []uint32) {
	for _, r := range reactions {
		for _, by := range r.By {
			sums = append(sums, reactionSum(r.Emoji, by))
		}
	}
	if pinnedBy != 0 {
		sums = append(sums, pinSum)
	}
	return sums
}

// workspaceNote has the horizons of exports: see Export.horizon.
type workspaceNote struct {
	Newest   int64 `json:"newest"`            // of all whose import has begun
	Followed int64 `json:"followed"`          // of the last that accounts and rooms have followed
	Unnoted  int64 `json:"unnoted,omitempty"` // the last message that was imported below level 8
}

// accountNote is missing for an active member.
type accountNote struct {
	Guest       bool `json:"guest,omitempty"`
	Deactivated bool `json:"deactivated,omitempty"`
	Suspended   bool `json:"suspended,omitempty"` // by an import
	// only an older export has it, and its import has not suspended it yet
	ToSuspend bool `json:"to_suspend,omitempty"`
}

type roomNote struct {
	Unnoted  uint64     `json:"unnoted,omitempty"` // so many messages were imported below level 8
	Members  []chat.UID `json:"members,omitempty"`
	Removed  []chat.UID `json:"removed,omitempty"` // by an import
	Name     string     `json:"name,omitempty"`
	Topic    uint32     `json:"topic,omitempty"` // its sum
	Archived bool       `json:"archived,omitempty"`
	AutoJoin bool       `json:"auto_join,omitempty"` // an import has set that option
}

func (p *plan) workspaceKey() string          { return "workspace " + p.people.source("") }
func (p *plan) accountKey(who *person) string { return "account " + p.people.sourceOf(who) }
func (t *target) key() string                 { return fmt.Sprint("room ", t.id) }

// readNote decodes the note with that key, and reports whether there is one.
func (p *plan) readNote(key string, into any) bool {
	return json.Unmarshal([]byte(p.notes[key]), into) == nil
}

// writeNote stores a note that has changed. It does nothing in a dry run, in Verify, or below level 8.
func (r *run) writeNote(key string, note any) error {
	text, err := json.Marshal(note)
	was := r.notes[key]
	isUnchanged := was == string(text) || (was == "" && string(text) == "{}")
	if err != nil || r.mode != importing || !r.updates() || isUnchanged {
		return err
	}
	r.notes[key] = string(text)
	if _, err := r.operate(chat.NoteImport{Key: key, Note: string(text)}); err != nil {
		return fmt.Errorf("keep a note for later exports: %w", err)
	}
	return nil
}
