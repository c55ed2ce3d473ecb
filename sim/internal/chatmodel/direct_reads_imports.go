package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/row"
)

// This file checks what importers and the Web API read about earlier imports.

func (r directReadCheck) compareImportLookups() {
	r.compareExportIDs()
	held := r.state.Imports().ImportSite().HeldNames
	for _, a := range r.accounts {
		if !r.isTaken(a.Name) && !isBroadcast(lowerASCII(a.Name)) {
			r.expect("ImportSite's HeldNames", a.Name, slices.Contains(held, a.lowerName),
				r.validateImportedName(a.Name).Code != chat.OK)
		}
	}
	for _, v := range r.conversations {
		if v.Deleted(Now) {
			r.compareRestoredAs(v)
		} else if v.finishedAt != 0 {
			r.compareOutOfOrderRanges(v)
		}
	}
}

// compareExportIDs looks up all the IDs that accounts and conversations had in their exports.
func (r directReadCheck) compareExportIDs() {
	wanted := map[string]bool{}
	numbers := map[string]uint64{}
	names := map[string]string{}
	add := func(source string, number uint64, name string) {
		if parts := strings.Split(source, "/"); len(parts) > 1 {
			id := parts[1]
			wanted[id] = true
			numbers[id] = cmp.Or(numbers[id], number)
			if name != "" {
				names[id] = cmp.Or(names[id], name)
			}
		}
	}
	for _, link := range r.sourceLinks {
		a := link.account.now()
		add(link.source, uint64(a.UID), valueIf(a.Exists(), a.Name))
	}
	for _, v := range filter(r.conversations, func(v *Conversation) bool { return !v.Deleted(Now) }) {
		add(v.importOriginAt(Now).Source, uint64(v.ID), valueIf(!v.Private && !v.archived.now(), v.Name))
	}
	r.expect("IDsBySource", nil, r.state.Imports().IDsBySource(wanted), numbers)
	r.expect("AccountNames", nil, r.state.Imports().AccountNames(wanted), names)
}

// originalRoomOf follows a chain of restores back to the room that was deleted first.
func (r directReadCheck) originalRoomOf(v *Conversation) *Conversation {
	if v.finishedAt != 0 {
		if restore, ok := r.commandOf(v.finishedAt).(chat.FinishRestore); ok {
			return r.originalRoomOf(r.Conversation(restore.Former))
		}
	}
	return v
}

func (r directReadCheck) compareRestoredAs(deleted *Conversation) {
	var got, want []chat.ConversationID
	for _, room := range r.state.Imports().RestoredCopies(deleted.ID) {
		got = append(got, room.ID)
	}
	for _, v := range r.conversations {
		if !v.Deleted(Now) && r.originalRoomOf(v) == r.originalRoomOf(deleted) {
			want = append(want, v.ID)
		}
	}
	r.expect("RestoredCopies", deleted.ID, got, want)
}

func (r directReadCheck) compareOutOfOrderRanges(v *Conversation) {
	var got, want []uint64
	runs, _ := r.state.Imports().OutOfOrderRanges(v.ID)
	for _, run := range runs {
		for seq := run[0]; seq <= run[1]; seq++ {
			got = append(got, seq)
		}
	}
	unordered := v.lateMessages
	if strings.HasPrefix(v.importOriginAt(Now).Source, "backup ") {
		unordered = v.ImportedMessages()
	}
	for _, msg := range unordered {
		want = append(want, msg.Seq)
	}
	r.expect("OutOfOrderRanges", v.ID, got, want)
}

// importedFacts is what the model knows of a chat.ImportedMessage.
type importedFacts struct {
	Ordinal, Index  uint64
	Body            string
	Revised, Unsent bool
	PinnedBy        chat.UID
	Reactions       []string // sorted
	Files           []chat.FileID
}

func factsOfImported(m chat.ImportedMessage) importedFacts {
	facts := importedFacts{Ordinal: m.Ordinal, Index: m.Basis.Message.Index, Body: m.Body, Revised: m.Basis.Revised,
		Unsent: m.Basis.Unsent, PinnedBy: m.PinnedBy}
	for _, given := range m.Reactions {
		for _, by := range given.By {
			facts.Reactions = append(facts.Reactions, fmt.Sprint(plainEmoji(given.Emoji), by))
		}
	}
	slices.Sort(facts.Reactions)
	for _, f := range m.Files {
		facts.Files = append(facts.Files, f.ID)
	}
	return facts
}

func expectedFacts(ordinal uint64, msg *Message) importedFacts {
	body := msg.At(Now).Body
	facts := importedFacts{Ordinal: ordinal, Index: msg.Index, Body: valueIf(!msg.isEdited(), body),
		Revised: msg.isEdited(), Unsent: body == "", PinnedBy: msg.activityAt(Now).pinnedBy.uid()}
	for _, given := range msg.activityAt(Now).reactions {
		facts.Reactions = append(facts.Reactions, fmt.Sprint(given.emoji, given.by.UID))
	}
	slices.Sort(facts.Reactions)
	for _, f := range filter(msg.files, func(f *File) bool { return f.State(Now) != 0 }) {
		facts.Files = append(facts.Files, f.file.ID)
	}
	return facts
}

// compareImportedMessages reads most of a conversation's imported messages back, as an importer does before an update.
func (r directReadCheck) compareImportedMessages(v *Conversation, fetch func([]row.Range) ([][]row.Row, error)) {
	var ordinals []uint64
	var got, want []importedFacts
	for i, msg := range v.ImportedMessages() {
		if r.upTo(4) == 0 {
			continue
		}
		ordinals = append(ordinals, uint64(i+1))
		if msg.Seq > v.ErasedThrough(Now) {
			want = append(want, expectedFacts(uint64(i+1), msg))
		}
	}
	look := func(read func(*chat.State)) error {
		read(r.state)
		return nil
	}
	list, err := chat.ReadImported(v.ID, ordinals, look, fetch)
	for _, m := range list {
		got = append(got, factsOfImported(m))
	}
	r.expect("ReadImported", v.ID, []any{got, err}, []any{want, nil})
}
