package importer

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"

	"parley/core/chat"
)

// This file defines the notes that an import stores in the cluster, which record the state of the previous export. They
// are the base of a three-way merge: where a later export differs from a note, Slack has changed, and where the cluster
// differs, Parley has. Notes are stored data, so fields may be added but never changed or removed.

// messageNote is the note of one message. A first import omits it if the message's date conveys the same information.
type messageNote struct {
	ts           int64
	part, parts  int
	flags        noteFlags
	editedAt     uint32   // see entry.editedAt
	reactionsSum uint32   // see entry.reactionsSum
	baseline     []uint32 // checksums of the export's reactions and pin
}

type noteFlags uint8

const (
	noteLate              noteFlags = 1 << iota // added by an update, so preceding messages may be newer
	noteStandIn                                 // placeholder for a missing or erased thread root
	noteNoBaseline                              // imported without a note, so the baseline is unknown
	noteSharesMillisecond                       // set only for a converted export; see pairWithoutID
)

func (n *messageNote) encode() string {
	b := binary.AppendUvarint(nil, uint64(n.ts))
	for _, v := range append(
		[]uint32{uint32(n.part), uint32(n.parts), uint32(n.flags), n.editedAt, n.reactionsSum, uint32(len(n.baseline))},
		n.baseline...,
	) {
		b = binary.AppendUvarint(b, uint64(v))
	}
	return string(b)
}

// decodeNote decodes a message note. The result's ts is 0 if text is empty.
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
		editedAt: uint32(next()), reactionsSum: uint32(next())}
	for left := next(); left > 0 && len(rest) > 0; left-- {
		n.baseline = append(n.baseline, uint32(next()))
	}
	return n
}

// checksum returns a CRC-32 of text that is never 0 or pinSum.
func checksum(text string) uint32 { return max(crc32.ChecksumIEEE([]byte(text)), pinSum+1) }

// pinSum represents the pin in a list of reaction checksums.
const pinSum = 1

func reactionSum(emoji string, by chat.UID) uint32 {
	return checksum(fmt.Sprint(strings.ReplaceAll(emoji, "\ufe0f", ""), " ", by))
}

func reactionAndPinSums(reactions []chat.ImportedReaction, pinnedBy chat.UID) (sums []uint32) {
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

// workspaceNote records the age of imported exports, as values of Export.latestTime.
type workspaceNote struct {
	Newest   int64 `json:"newest"`            // the newest export whose import has started
	Followed int64 `json:"followed"`          // the last export that accounts and rooms were synced to
	Unnoted  int64 `json:"unnoted,omitempty"` // the last message imported below feature level 8
}

// accountNote records an account's state in the previous export. It is omitted for an active member.
type accountNote struct {
	Guest       bool `json:"guest,omitempty"`
	Deactivated bool `json:"deactivated,omitempty"`
	Suspended   bool `json:"suspended,omitempty"` // suspended by an import
	// ToSuspend means that the account appears only in an older export, whose import hasn't suspended it yet.
	ToSuspend bool `json:"to_suspend,omitempty"`
}

type roomNote struct {
	Unnoted  uint64     `json:"unnoted,omitempty"` // number of messages imported below feature level 8
	Members  []chat.UID `json:"members,omitempty"`
	Removed  []chat.UID `json:"removed,omitempty"` // members removed by an import
	Name     string     `json:"name,omitempty"`
	Topic    uint32     `json:"topic,omitempty"` // checksum of the topic
	Archived bool       `json:"archived,omitempty"`
	AutoJoin bool       `json:"auto_join,omitempty"` // an import has enabled auto-join
}

func (p *plan) workspaceKey() string          { return "workspace " + p.people.sourceKey("") }
func (p *plan) accountKey(who *person) string { return "account " + p.people.userSourceKey(who) }
func (t *target) key() string                 { return fmt.Sprint("room ", t.id) }

// readNote decodes the note with the given key, and reports whether it exists.
func (p *plan) readNote(key string, into any) bool {
	return json.Unmarshal([]byte(p.notes[key]), into) == nil
}

// writeNote stores a note if it has changed. It does nothing in DryRun, in Verify or below feature level 8.
func (r *importRun) writeNote(key string, note any) error {
	text, err := json.Marshal(note)
	was := r.notes[key]
	isUnchanged := was == string(text) || (was == "" && string(text) == "{}")
	if err != nil || r.mode != importing || isUnchanged {
		return err
	}
	r.notes[key] = string(text)
	if _, err := r.operate(chat.NoteImport{Key: key, Note: string(text)}); err != nil {
		return fmt.Errorf("save a note for later imports: %w", err)
	}
	return nil
}
